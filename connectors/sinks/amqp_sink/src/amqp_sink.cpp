// SPDX-License-Identifier: Apache-2.0
#include "amqp_sink.hpp"

#include <algorithm>

namespace sluice::amqp {
namespace {

// Keeps the instance, which then retries with one record, and so does not repeat the records behind it.
constexpr Duration kRefusalDelay{1000};

std::string_view content_type_of(const Record& record) {
  if (record.is_tombstone()) return {};
  if (record.format() == Format::kJson) return "application/json";
  return record.format() == Format::kText ? "text/plain" : "";
}

}  // namespace

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("exchange", &SinkSettings::exchange, "", {.max = kShortStringMax},
             "Exchange, which must exist. Empty publishes to the queue that `routing_key` names.");
  b.optional(
      "routing_key", &SinkSettings::routing_key, "",
      "Name template of the routing key. With `exchange`, it is empty by default, which keeps that of a message from `amqp_source`.");
  b.optional("allow_separators", &SinkSettings::allow_separators, false, "Allow `.` in a key, header or field that `routing_key` uses.");
  b.optional("forward_headers", &SinkSettings::forward_headers, true, "Send the record's headers, and the properties among them.");
  bind_client(b);
}

void SinkSettings::validate() const {
  validate_broker();
  if (exchange.empty() && routing_key.empty()) {
    throw ConfigError("/routing_key", "the sink has no destination", "set `routing_key` to the name of a queue, or set `exchange`");
  }
  if (NameTemplate("/routing_key", routing_key).example().size() > kShortStringMax) {
    throw ConfigError("/routing_key", "the routing key is longer than 255 bytes");
  }
}

void AmqpSink::connect() {
  client_.emplace(settings_, context());
  orphans_ = 0;
  start_confirms();
  if (settings_.exchange.empty()) return;
  amqp_exchange_declare_t check{};
  check.exchange = bytes_of(settings_.exchange);
  check.passive = 1;
  client_->call(AMQP_EXCHANGE_DECLARE_METHOD, check);
}

void AmqpSink::start_confirms() {
  client_->call(AMQP_CONFIRM_SELECT_METHOD, amqp_confirm_select_t{});
  results_.clear();
  first_tag_ = 1;
}

// Sets routing_key_, and returns the properties.
std::string_view AmqpSink::encode(const Batch& batch, const Record& record) {
  key_template_.render(batch, record, routing_key_, settings_.allow_separators ? "" : ".");
  for (const Header& header : record.headers()) {
    if (settings_.routing_key.empty() && header.name() == kRoutingKeyHeader) routing_key_ = header.value();
  }
  if (routing_key_.size() > kShortStringMax) throw RecordError("amqp.record_rejected", "the routing key is longer than 255 bytes");
  const std::string id = dedup_uuid(batch, record);
  return properties_.encode(settings_.forward_headers ? record.headers() : std::span<const Header>(),
                            {.message_id = id, .content_type = content_type_of(record), .time_us = record.event_time_us()},
                            client_->frame_max());
}

void AmqpSink::send(const Batch& batch, const Record& record) {
  const std::string_view properties = encode(batch, record);
  if (results_.empty()) returned_.clear();
  client_->publish(settings_.exchange, routing_key_, properties, record.payload_or_empty());
  results_.push_back(Result::kUnknown);
}

// A returned message has no delivery tag. If several unconfirmed messages have its fingerprint, none of them counts as delivered.
std::size_t AmqpSink::fingerprint(std::string_view routing_key, std::string_view properties, std::string_view body) {
  const std::hash<std::string_view> hash;
  const std::string_view id = text_of(decoder_.properties(properties).value_or(amqp_basic_properties_t{}).message_id);
  return (((hash(routing_key) * 31) + hash(id)) * 31) + hash(body);
}

// The broker confirms in any order, and returns a message before it confirms it.
void AmqpSink::note(const Command& command) {
  const auto settle = [&](const auto& confirmation, Result result) {
    if (confirmation.delivery_tag < first_tag_ || confirmation.delivery_tag - first_tag_ >= results_.size()) return;
    const auto last = results_.begin() + static_cast<std::ptrdiff_t>(confirmation.delivery_tag - first_tag_);
    std::replace(confirmation.multiple != 0 ? results_.begin() : last, last + 1, Result::kUnknown, result);
  };
  if (command.id == AMQP_BASIC_ACK_METHOD) settle(decoder_.arguments<amqp_basic_ack_t>(command), Result::kAcked);
  if (command.id == AMQP_BASIC_NACK_METHOD) settle(decoder_.arguments<amqp_basic_nack_t>(command), Result::kNacked);
  if (command.id != AMQP_BASIC_RETURN_METHOD) return;
  returned_.insert(fingerprint(text_of(decoder_.arguments<amqp_basic_return_t>(command).routing_key), command.properties, command.body));
}

// The broker closes the channel for an invalid message, and does not say which one it was. Each unconfirmed record is then sent alone.
AmqpSink::Result AmqpSink::next_result(const Batch& batch, const Record& record) {
  for (;;) {
    if (orphans_ > 0) {
      --orphans_;
      send(batch, record);
    }
    try {
      while (results_.front() == Result::kUnknown) note(client_->receive());
      break;
    } catch (const ChannelClosed& error) {
      if (error.reply_code != AMQP_PRECONDITION_FAILED) throw;
      const std::size_t suspects = results_.size();
      client_->open_channel();
      start_confirms();
      if (suspects == 1) throw RecordError("amqp.record_rejected", error.what());
      orphans_ = suspects;
    }
  }
  const Result result = results_.front();
  results_.pop_front();
  ++first_tag_;
  return result;
}

void AmqpSink::confirm(const Batch& batch, const Record& record) {
  if (next_result(batch, record) == Result::kNacked) {
    throw ConnectorError("amqp.failed", "a queue refused a message",
                         {.hint = "check whether the queue is full, or its node is down", .retry_after = kRefusalDelay});
  }
  if (returned_.empty()) return;
  const std::string_view properties = encode(batch, record);
  if (!returned_.contains(fingerprint(routing_key_, properties, record.payload_or_empty()))) return;
  const std::string message = settings_.exchange.empty()
                                  ? "there is no queue " + routing_key_
                                  : "exchange " + settings_.exchange + " has no queue for the routing key \"" + routing_key_ + "\"";
  const std::string hint = settings_.exchange.empty() ? "create the queue" : "bind a queue to the exchange";
  if (key_template_.uses_content() || (settings_.routing_key.empty() && !routing_key_.empty())) {
    throw RecordError("amqp.unroutable", message, {.hint = hint});
  }
  throw ConnectorError("amqp.unroutable", message, {.hint = hint, .retry_after = kRefusalDelay});
}

}  // namespace sluice::amqp
