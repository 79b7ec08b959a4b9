<%
long started = System.currentTimeMillis();
try (java.io.Writer log = new java.io.FileWriter("handlers.log", true)) { log.write("("); }
Thread.sleep((long) (1000 * Double.parseDouble(request.getRequestURI().substring(1))));
try (java.io.Writer log = new java.io.FileWriter("handlers.log", true)) { log.write(")"); }
%>{"worker": 1, "started_s": <%= started / 1000.0 %>}
