description: Bun, with the values of Node.js
extends: [node]
images: [bun]
commands: [bun, bunx]
