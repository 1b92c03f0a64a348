// SPDX-License-Identifier: Apache-2.0
// A command line for libnats, the official C client. Debian does not package the `nats` tool.
//   client URL request SUBJECT BODY
//   client URL publish SUBJECT ID_PREFIX    one message per input line, each with a message ID
//   client URL consume STREAM COUNT         prints and acknowledges the first COUNT messages
//   client URL send SUBJECT HEADER          one core message per input line, with HEADER as the value of its header Origin
//   client URL listen SUBJECT COUNT         prints an empty line once it has subscribed, and then COUNT core messages
#include <nats/nats.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { kTimeoutMs = 60000, kBatch = 1000 };

static void check(natsStatus status) {
  if (status == NATS_OK) return;
  fprintf(stderr, "%s\n", natsStatus_GetText(status));
  _Exit(1);
}

static void print(const natsMsg* message) {
  printf("%.*s\n", natsMsg_GetDataLength(message), natsMsg_GetData(message));
}

static void publish_failed(jsCtx* js, jsPubAckErr* error, void* closure) {
  check(error->Err);
}

static void publish(jsCtx* js, const char* subject, const char* id_prefix) {
  char id[256];
  jsPubOptions options = {.MsgId = id, .MaxWait = kTimeoutMs};
  char* line = NULL;
  size_t capacity = 0;
  for (ssize_t size, number = 0; (size = getline(&line, &capacity, stdin)) > 0; ++number) {
    snprintf(id, sizeof id, "%s:%zd", id_prefix, number);
    check(js_PublishAsync(js, subject, line, (int)size - 1, &options));
  }
  check(js_PublishAsyncComplete(js, &options));
}

static void consume(jsCtx* js, const char* stream, int count) {
  char durable[32];
  snprintf(durable, sizeof durable, "reader%d", getpid());
  jsSubOptions options;
  jsSubOptions_Init(&options);
  options.Stream = stream;
  options.Config.MaxAckPending = 100 * kBatch;
  natsSubscription* subscription = NULL;
  check(js_PullSubscribe(&subscription, js, stream, durable, NULL, &options, NULL));
  while (count > 0) {
    natsMsgList list = {0};
    check(natsSubscription_Fetch(&list, subscription, count < kBatch ? count : kBatch, kTimeoutMs, NULL));
    for (int i = 0; i < list.Count; ++i) {
      print(list.Msgs[i]);
      check(--count > 0 ? natsMsg_Ack(list.Msgs[i], NULL) : natsMsg_AckSync(list.Msgs[i], NULL, NULL));
    }
    natsMsgList_Destroy(&list);
  }
}

static void send_lines(natsConnection* connection, const char* subject, const char* origin) {
  char* line = NULL;
  size_t capacity = 0;
  for (ssize_t size; (size = getline(&line, &capacity, stdin)) > 0;) {
    natsMsg* message = NULL;
    check(natsMsg_Create(&message, subject, NULL, line, (int)size - 1));
    check(natsMsgHeader_Set(message, "Origin", origin));
    check(natsConnection_PublishMsg(connection, message));
    natsMsg_Destroy(message);
  }
  check(natsConnection_FlushTimeout(connection, kTimeoutMs));
}

static void listen_to(natsConnection* connection, const char* subject, int count) {
  natsSubscription* subscription = NULL;
  check(natsConnection_SubscribeSync(&subscription, connection, subject));
  check(natsConnection_FlushTimeout(connection, kTimeoutMs));
  puts("");
  fflush(stdout);
  for (natsMsg* message = NULL; count > 0; --count, natsMsg_Destroy(message)) {
    check(natsSubscription_NextMsg(&message, subscription, kTimeoutMs));
    const char* origin = "-";
    natsMsgHeader_Get(message, "Origin", &origin);
    printf("%s %s %s ", natsMsg_GetSubject(message), natsMsg_GetReply(message) ? "request" : "message", origin ? origin : "-");
    print(message);
    fflush(stdout);
  }
}

int main(int argc, char** argv) {
  if (argc != 5) return 2;
  natsOptions* connect = NULL;
  check(natsOptions_Create(&connect));
  check(natsOptions_SetURL(connect, argv[1]));
  check(natsOptions_SetTimeout(connect, kTimeoutMs));
  natsConnection* connection = NULL;
  check(natsConnection_Connect(&connection, connect));
  jsOptions options = {.Wait = kTimeoutMs,
                       .PublishAsync = {.MaxPending = 4 * kBatch, .ErrHandler = publish_failed, .StallWait = kTimeoutMs}};
  jsCtx* js = NULL;
  check(natsConnection_JetStream(&js, connection, &options));
  if (strcmp(argv[2], "publish") == 0) {
    publish(js, argv[3], argv[4]);
  } else if (strcmp(argv[2], "consume") == 0) {
    consume(js, argv[3], atoi(argv[4]));
  } else if (strcmp(argv[2], "send") == 0) {
    send_lines(connection, argv[3], argv[4]);
  } else if (strcmp(argv[2], "listen") == 0) {
    listen_to(connection, argv[3], atoi(argv[4]));
  } else {
    natsMsg* response = NULL;
    check(natsConnection_RequestString(&response, connection, argv[3], argv[4], kTimeoutMs));
    print(response);
  }
  return 0;
}
