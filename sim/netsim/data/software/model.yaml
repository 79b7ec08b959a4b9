description: a language model
role: model
priority: 90
image_contains: [ollama, vllm, localai, llama, text-generation, stable-diffusion, whisper]
cost:
  cpu: [200ms, 2s, 20s]
  source: >-
    estimated (low confidence): typical on a 3 GHz core; the true value depends on the request
