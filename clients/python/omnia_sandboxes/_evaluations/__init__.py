"""What the providers for Harbor and Inspect AI share: reading a task's containers, checking them, and starting them."""
