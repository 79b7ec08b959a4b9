<?php
$body = json_encode(["worker" => getmypid(), "started_s" => microtime(true)]);
$end = microtime(true) + (float) substr($_SERVER["REQUEST_URI"], 1);
file_put_contents("handlers.log", "(", FILE_APPEND);
while (microtime(true) < $end) {  // A signal ends a single sleep early.
    usleep(100000);
}
file_put_contents("handlers.log", ")", FILE_APPEND);
header("Content-Length: " . strlen($body));
echo $body;
