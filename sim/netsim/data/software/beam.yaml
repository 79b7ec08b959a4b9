description: an Erlang or Elixir program
