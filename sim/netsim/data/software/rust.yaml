description: a Rust program
