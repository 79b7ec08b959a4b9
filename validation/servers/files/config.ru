run lambda { |env|
  body = %({"worker": #{Process.pid}, "started_s": #{Time.now.to_f}})
  File.write("handlers.log", "(", mode: "a")
  sleep env["PATH_INFO"][1..].to_f
  File.write("handlers.log", ")", mode: "a")
  [200, { "content-length" => body.size.to_s }, [body]]
}
