// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/redis/client.hpp"

namespace sluice::redis {
namespace {

constexpr std::uint16_t kDefaultPort = 6379;
constexpr std::size_t kSendBytes = 16 << 10;  // the server starts on a batch while the rest is being encoded

}  // namespace

const redisReply& element(const redisReply& reply, std::size_t index) {
  if (index >= reply.elements) throw ConnectorError("redis.failed", "Redis sent a reply with too few elements");
  return *reply.element[index];
}

void check(const redisReply& reply, std::string_view action) {
  if (!is_error(reply)) return;
  const std::string message = "Redis rejected " + std::string(action) + ": " + std::string(text(reply));
  if (action == "AUTH" || is_error(reply, "NOAUTH") || is_error(reply, "NOPERM")) {
    throw ConnectorError("redis.access_denied", message, {.hint = "check username, password and the user's ACL"});
  }
  const bool is_cluster = is_error(reply, "MOVED") || is_error(reply, "ASK") || is_error(reply, "CROSSSLOT");
  throw ConnectorError("redis.failed", message, {.hint = is_cluster ? "Redis Cluster is not supported" : ""});
}

Client::Client(const ClientSettings& settings, const Context& context)
    : context_(context), timeout_(settings.timeout), socket_(context, BrokerAddress::parse(settings.address, kDefaultPort), timeout_) {
  if (settings.tls.enabled) socket_.start_tls(settings.tls);
  if (!settings.username.empty()) {
    call({"AUTH", settings.username, settings.password.reveal()});
  } else if (!settings.password.empty()) {
    call({"AUTH", settings.password.reveal()});
  }
  if (settings.database != 0) call({"SELECT", std::to_string(settings.database)});
  call({"PING"});
}

void Client::queue(const Command& command) {
  output_.append("*").append(std::to_string(command.size())).append("\r\n");
  for (const std::string_view argument : command) {
    output_.append("$").append(std::to_string(argument.size())).append("\r\n").append(argument).append("\r\n");
  }
  if (output_.size() < kSendBytes) return;
  socket_.write(output_);
  output_.clear();
}

Reply Client::next_reply(Duration blocks_for) {
  socket_.write(output_);
  output_.clear();
  for (;;) {
    void* reply = nullptr;
    if (redisReaderGetReply(reader_.get(), &reply) != REDIS_OK) socket_.fail(reader_->errstr);
    if (reply != nullptr) return {static_cast<redisReply*>(reply), freeReplyObject};
    const std::string_view input = socket_.read_until(net::deadline_after(context_, timeout_ + blocks_for));
    if (input.empty()) socket_.fail_timeout();
    if (redisReaderFeed(reader_.get(), input.data(), input.size()) != REDIS_OK) socket_.fail(reader_->errstr);
  }
}

Reply Client::call(const Command& command, Duration blocks_for) {
  queue(command);
  Reply reply = next_reply(blocks_for);
  check(*reply, command.front());
  return reply;
}

}  // namespace sluice::redis
