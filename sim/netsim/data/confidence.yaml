# By what factor a stage may cost more or less than a profile says, by the confidence of its cost.
high: {value: 1.1, unit: ratio, source: "a choice: read in a source, on a processor of another clock", confidence: medium}
medium: {value: 1.5, unit: ratio, source: "what a system call, a NAT lookup and a tunnel take on a virtual EPYC of 2021 beside published Xeons of 2016 to 2018 (docs/validation.md, Kernel stage costs)", confidence: medium}
low: {value: 2, unit: ratio, source: "the width of the ranges that stand beside estimates in data/profiles/stock.yaml", confidence: medium}
