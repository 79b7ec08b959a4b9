nodes: {worker: {role: manager}}
