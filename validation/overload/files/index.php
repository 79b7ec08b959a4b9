<?php
usleep((int) (1e6 * ($_SERVER["QUERY_STRING"] + file_get_contents("/run/delay-app1"))));
header("Content-Length: 2");
echo "ok";
