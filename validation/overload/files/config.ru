run lambda { |env|
  sleep env["QUERY_STRING"].to_f + File.read(ENV["DELAY_FILE"]).to_f
  [200, { "content-length" => "2" }, ["ok"]]
}
