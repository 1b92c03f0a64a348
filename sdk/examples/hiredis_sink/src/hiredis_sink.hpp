// SPDX-License-Identifier: Apache-2.0
// It has no reconnection code: when its errors repeat, the daemon opens a new instance.
#pragma once

#include <hiredis/hiredis.h>
#include <sys/socket.h>

#include <sluice/plugin.hpp>
#include <sluice/retry_call.hpp>

class HiredisSink final : public sluice::Sink {
 public:
  struct Config {
    std::string host, hash;
    int port = 0;
    sluice::RetryKeys connect;
    static void bind(sluice::Binding<Config>& b) {
      b.optional("host", &Config::host, "127.0.0.1", "Host of the Redis server.");
      b.optional("port", &Config::port, 6379, {1, 65'535}, "Port of the Redis server.");
      b.required("hash", &Config::hash, {.min = 1}, "Key of the hash that gets one field for each record.");
      sluice::bind_connect(b, &Config::connect);
    }
  };
  static constexpr sluice::Descriptor kDescriptor{.id = "hiredis_sink", .summary = "Writes to a Redis hash", .replay_idempotent = true};

  HiredisSink(Config config, sluice::Context& context) : config_(std::move(config)), context_(context) {}

  void connect() {
    redis_.reset(redisConnectWithTimeout(config_.host.c_str(), config_.port, {.tv_sec = 0, .tv_usec = 900'000}));
    if (!redis_ || redis_->err != 0 || redisSetTimeout(redis_.get(), {.tv_sec = 30, .tv_usec = 0}) != REDIS_OK) fail();
    command("HLEN %b", config_.hash.data(), config_.hash.size());
  }

  void write(const sluice::Batch& batch, sluice::WriteResult& result) override {
    for (const sluice::Record& record : batch) {
      if (record.is_tombstone()) throw sluice::RecordError("hiredis.tombstone", "a record without a payload has no value to store");
      const std::string field = sluice::dedup_uuid(batch, record);  // a redelivered record overwrites itself
      const std::string_view value = record.payload_or_empty();
      command("HSET %b %s %b", config_.hash.data(), config_.hash.size(), field.c_str(), value.data(), value.size());
      result.deliver_until(result.accepted() + 1);
    }
  }

 private:
  // The daemon and the test drivers ignore SIGPIPE, so a write to a closed connection only fails.
  void command(const char* format, auto... arguments) {
    const std::stop_callback interrupt(context_.stop(), [fd = redis_->fd] { ::shutdown(fd, SHUT_RDWR); });
    const std::shared_ptr<redisReply> reply(static_cast<redisReply*>(redisCommand(redis_.get(), format, arguments...)), freeReplyObject);
    if (!reply) fail();
    if (reply->type == REDIS_REPLY_ERROR) throw sluice::ConnectorError("hiredis.rejected", reply->str);
  }
  [[noreturn]] void fail() const { throw sluice::ConnectorError("hiredis.connection", redis_ ? redis_->errstr : "out of memory"); }

  Config config_;
  sluice::Context& context_;
  std::unique_ptr<redisContext, decltype(&redisFree)> redis_{nullptr, redisFree};
};
