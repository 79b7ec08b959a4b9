// A server and a closed-loop client for small messages, which do no work of their own.
// Usage: echo server|threads tcp|udp ADDRESS PORT CONNECTIONS REQUEST_BYTES RESPONSE_BYTES
//        echo client         tcp|udp ADDRESS PORT CONNECTIONS REQUEST_BYTES RESPONSE_BYTES
// `server` has one event loop, and `threads` a thread for each TCP connection. The client has one
// request open on each connection. SIGUSR1 makes it print the number of responses so far.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { MAX_FILES = 4096, MAX_BYTES = 65536 };
static struct sockaddr_in address = {.sin_family = AF_INET};
static int type, connections, request_bytes, response_bytes, poller;
static int received[MAX_FILES];
static char zeros[MAX_BYTES];
static volatile sig_atomic_t wants_report;

static int check(int result, const char *action) {
  if (result < 0) {
    perror(action);
    exit(1);
  }
  return result;
}

static void enable(int file, int level, int option, int value) {
  check(setsockopt(file, level, option, &value, sizeof value), "setsockopt");
}

static int open_socket(void) {
  int file = check(socket(AF_INET, type, 0), "socket");
  if (type == SOCK_STREAM) enable(file, IPPROTO_TCP, TCP_NODELAY, 1);
  return file;
}

static void watch(int file) {
  struct epoll_event event = {EPOLLIN, {.fd = file}};
  check(epoll_ctl(poller, EPOLL_CTL_ADD, file, &event), "epoll_ctl");
}

// Reads once, and replies if that completes a message. Returns whether it did.
static int exchange(int file, int expected_bytes, int reply_bytes) {
  char buffer[MAX_BYTES];
  int count = check(recv(file, buffer, sizeof buffer, 0), "recv");
  if (count == 0) exit(0);
  received[file] += count;
  if (received[file] < expected_bytes) return 0;
  received[file] = 0;
  check(send(file, zeros, reply_bytes, 0), "send");
  return 1;
}

static void request_report(int number) { wants_report = number; }

static void run_loop(int expected_bytes, int reply_bytes) {
  struct epoll_event events[MAX_FILES];
  for (long messages = 0;;) {
    int count = epoll_wait(poller, events, MAX_FILES, -1);
    for (int i = 0; i < count; i++)
      messages += exchange(events[i].data.fd, expected_bytes, reply_bytes);
    if (wants_report) {
      wants_report = 0;
      printf("%ld\n", messages);
      fflush(stdout);
    }
  }
}

static void *serve_connection(void *file) {
  for (;;) exchange((long)file, request_bytes, response_bytes);
}

static void serve_datagrams(int file) {
  char buffer[MAX_BYTES];
  enable(file, SOL_SOCKET, SO_RCVBUFFORCE, 1 << 23);
  for (;;) {
    struct sockaddr_in peer;
    socklen_t length = sizeof peer;
    check(recvfrom(file, buffer, sizeof buffer, 0, (void *)&peer, &length), "recvfrom");
    check(sendto(file, zeros, response_bytes, 0, (void *)&peer, length), "sendto");
  }
}

static void serve(int has_threads) {
  int listener = open_socket();
  enable(listener, SOL_SOCKET, SO_REUSEADDR, 1);
  check(bind(listener, (void *)&address, sizeof address), "bind");
  if (type == SOCK_STREAM) check(listen(listener, MAX_FILES), "listen");
  puts("ready");
  fflush(stdout);
  if (type == SOCK_DGRAM) serve_datagrams(listener);
  for (int i = 0; i < connections; i++) {
    long file = check(accept(listener, NULL, NULL), "accept");
    pthread_t thread;
    if (has_threads) pthread_create(&thread, NULL, serve_connection, (void *)file);
    else watch(file);
  }
  run_loop(request_bytes, response_bytes);
}

static void send_requests(void) {
  int files[MAX_FILES];
  for (int i = 0; i < connections; i++) {
    files[i] = open_socket();
    check(connect(files[i], (void *)&address, sizeof address), "connect");
    watch(files[i]);
  }
  for (int i = 0; i < connections; i++) check(send(files[i], zeros, request_bytes, 0), "send");
  puts("ready");
  fflush(stdout);
  run_loop(response_bytes, request_bytes);
}

int main(int count, char **arguments) {
  if (count != 8) return 2;
  type = strcmp(arguments[2], "udp") ? SOCK_STREAM : SOCK_DGRAM;
  inet_pton(AF_INET, arguments[3], &address.sin_addr);
  address.sin_port = htons(atoi(arguments[4]));
  connections = atoi(arguments[5]);
  request_bytes = atoi(arguments[6]);
  response_bytes = atoi(arguments[7]);
  poller = epoll_create1(0);
  signal(SIGUSR1, request_report);
  if (strcmp(arguments[1], "client")) serve(!strcmp(arguments[1], "threads"));
  else send_requests();
}
