# What an import leaves out of a scenario, or cannot know.
invalid_call: "The call from {{ caller }} to {{ callee }} is left out: {{ problem }}."
fix_invalid_call: Let {{ caller }} call a service by its own name, on an overlay network that both have.
