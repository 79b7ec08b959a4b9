description: Deno, with the values of Node.js
extends: [node]
images: [deno]
commands: [deno]
