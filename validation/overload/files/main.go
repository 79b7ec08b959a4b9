// Build it with `go build -o go-app main.go`. It has four workers, and a handler stops waiting
// and working when its context ends. /bytes is for the link cases.
package main

import (
	"io"
	"net/http"
	"os"
	"strconv"
	"time"
)

var workers = make(chan bool, 4)
var zeros = make([]byte, 1<<25)

func parse(text string) float64 {
	number, _ := strconv.ParseFloat(text, 64)
	return number
}

func transfer(response http.ResponseWriter, request *http.Request) {
	io.Copy(io.Discard, request.Body)
	response.Header().Set("Content-Length", request.URL.RawQuery)
	response.Write(zeros[:int(parse(request.URL.RawQuery))])
}

func sleep(response http.ResponseWriter, request *http.Request) {
	select {
	case workers <- true:
		defer func() { <-workers }()
	case <-request.Context().Done():
		return
	}
	delay, _ := os.ReadFile(os.Getenv("DELAY_FILE"))
	seconds := parse(request.URL.RawQuery) + parse(string(delay))
	select {
	case <-time.After(time.Duration(seconds * float64(time.Second))):
		io.WriteString(response, "ok")
	case <-request.Context().Done():
	}
}

func main() {
	http.HandleFunc("/bytes", transfer)
	http.HandleFunc("/", sleep)
	http.ListenAndServe(os.Getenv("HOST")+":8000", nil)
}
