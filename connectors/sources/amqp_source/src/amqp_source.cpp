// SPDX-License-Identifier: Apache-2.0
#include "amqp_source.hpp"

#include <algorithm>

#include <sluice/json_writer.hpp>
#include <sluice/record_parts.hpp>

#include "connectors/lib/amqp/properties.hpp"

namespace sluice::amqp {
namespace {

constexpr std::uint16_t kPrefetchCount = 2000;  // the limit of a quorum queue

// Only the last part of a large message has its receipt.
void append_whole_or_in_parts(QueueMessage message, std::vector<QueueMessage>& out) {
  const std::string_view payload = message.payload ? *message.payload : std::string_view();
  std::size_t size = payload.size() + (message.key ? message.key->size() : 0);
  for (const auto& [name, value] : message.headers) size += name.size() + value.size();
  if (size <= kWholeRecordBytesMax || payload.empty()) {
    out.push_back(std::move(message));
    return;
  }
  for (const RecordPart& part : split_into_parts(payload, "the message is too large for the log")) {
    out.push_back({.key = message.key,
                   .payload = std::string(part.payload),
                   .headers = message.headers,
                   .timestamp_us = message.timestamp_us,
                   .problem = part.reason});
    out.back().headers.emplace_back(kRecordPartHeader, part.number);
  }
  out.back().receipt = message.receipt;
}

}  // namespace

void SourceSettings::bind(Binding<SourceSettings>& b) {
  b.required("queue", &SourceSettings::queue, {.min = 1, .max = kShortStringMax},
             "Queue to consume. It must exist, unless `exchange` is set.");
  b.optional("exchange", &SourceSettings::exchange, "", {.max = kShortStringMax},
             "Exchange to bind the queue to. The source then creates a missing queue as a durable one.");
  b.optional("routing_keys", &SourceSettings::routing_keys, {}, {.max = 1000},
             "Keys of the bindings to `exchange`, such as `#` for all messages of a topic or fanout exchange.");
  b.optional("format", &SourceSettings::format, MessageFormat::kRaw, "Format label for the payloads, which are not parsed.");
  bind_client(b);
}

void SourceSettings::validate() const {
  validate_broker();
  if (exchange.empty() != routing_keys.empty()) {
    throw ConfigError("/routing_keys", "exchange and routing_keys must be set together",
                      "for all messages of a topic or fanout exchange, set `routing_keys = [\"#\"]`");
  }
  for (const std::string& key : routing_keys) {
    if (key.size() > kShortStringMax) throw ConfigError("/routing_keys", "a routing key is longer than 255 bytes");
  }
}

std::string AmqpSource::save() const {
  std::string saved;
  JsonWriter json(saved);
  json.begin_object().key("vhost").string(settings_.vhost).key("queue").string(settings_.queue);
  json.key("exchange").string(bound_exchange_).key("routing_keys").strings(bound_keys_).end_object();
  return saved;
}

void AmqpSource::restore(std::string_view saved) {
  JsonDocument document;
  JsonValue state;
  try {
    state = document.parse(saved);
  } catch (const RecordError&) {
    throw FatalError("queue.state", "the stored state is corrupt", {.hint = "give the connector a new `key`"});
  }
  if (state["vhost"].text() != settings_.vhost || state["queue"].text() != settings_.queue) return;
  bound_exchange_ = state["exchange"].text();
  for (const JsonValue key : state["routing_keys"]) bound_keys_.emplace_back(key.text());
}

void AmqpSource::connect() {
  context().set_finished(false);
  client_.emplace(settings_, context());
  if (!settings_.exchange.empty()) create_queue_if_missing();
  update_bindings();
  client_->call(AMQP_BASIC_QOS_METHOD, amqp_basic_qos_t{0, kPrefetchCount, 0});
  // Zero is the default priority. A stream refuses the argument; it would skip the messages that arrive between two connections.
  amqp_table_entry_t priority{bytes_of("x-priority"), {.kind = AMQP_FIELD_KIND_I32, .value = {.i32 = 0}}};
  amqp_basic_consume_t consume{};
  consume.queue = bytes_of(settings_.queue);
  consume.arguments = {1, &priority};
  client_->call(AMQP_BASIC_CONSUME_METHOD, consume);
}

// Returns the number of messages that wait for a consumer.
std::uint32_t AmqpSource::declare_queue(bool only_check) {
  amqp_queue_declare_t declare{};
  declare.queue = bytes_of(settings_.queue);
  declare.passive = only_check ? 1 : 0;
  declare.durable = 1;
  return decoder_.arguments<amqp_queue_declare_ok_t>(client_->call(AMQP_QUEUE_DECLARE_METHOD, declare)).message_count;
}

// An existing queue is not declared, because the broker refuses that unless its type and arguments match.
void AmqpSource::create_queue_if_missing() {
  try {
    (void)declare_queue(/*only_check=*/true);
  } catch (const ChannelClosed& error) {
    if (error.reply_code != AMQP_NOT_FOUND) throw;
    client_->open_channel();
    (void)declare_queue(/*only_check=*/false);  // fails if the queue exists on a node that is down
    if (!bound_keys_.empty()) gaps_.add("queue " + settings_.queue + " no longer existed; its unread messages are lost");
  }
}

// The new bindings come first, so that a message which matches both the old and the new settings is not missed.
void AmqpSource::update_bindings() {
  const amqp_bytes_t queue = bytes_of(settings_.queue);
  for (const std::string& key : settings_.routing_keys) {
    client_->call(AMQP_QUEUE_BIND_METHOD, amqp_queue_bind_t{0, queue, bytes_of(settings_.exchange), bytes_of(key), 0, {}});
  }
  for (const std::string& key : bound_keys_) {
    if (settings_.exchange.empty() || (bound_exchange_ == settings_.exchange && std::ranges::count(settings_.routing_keys, key) > 0))
      continue;
    client_->call(AMQP_QUEUE_UNBIND_METHOD, amqp_queue_unbind_t{0, queue, bytes_of(bound_exchange_), bytes_of(key), {}});
  }
  bound_exchange_ = settings_.exchange;
  bound_keys_ = settings_.routing_keys;
}

void AmqpSource::fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) {
  for (; count > 0; --count) {
    std::optional<Command> command = client_->try_receive(std::exchange(wait, Duration(0)));
    if (!command) break;
    if (command->id == AMQP_BASIC_CANCEL_METHOD) {
      throw ConnectorError("amqp.failed", "the broker cancelled the consumer of queue " + settings_.queue,
                           {.hint = "the queue was deleted, or its node is down"});
    }
    if (command->id == AMQP_BASIC_DELIVER_METHOD) append_whole_or_in_parts(message_of(std::move(*command)), out);
  }
  if (context().is_one_off()) context().set_finished(out.empty() && has_consumed_all());
}

// The first response can overtake the deliveries that have emptied the queue, but the second cannot.
bool AmqpSource::has_consumed_all() {
  for (int round = 0; round < 2; ++round) {
    if (declare_queue(/*only_check=*/true) > 0) return false;
  }
  return !client_->has_received();
}

QueueMessage AmqpSource::message_of(Command delivery) {
  QueueMessage message{.payload = std::move(delivery.body), .format = settings_.format};
  read_properties(delivery.properties, decoder_, message);
  const auto& route = decoder_.arguments<amqp_basic_deliver_t>(delivery);
  message.key = text_of(route.routing_key);
  message.receipt = std::to_string(route.delivery_tag);
  message.headers.emplace_back(kExchangeHeader, text_of(route.exchange));
  message.headers.emplace_back(kRoutingKeyHeader, text_of(route.routing_key));
  if (route.redelivered != 0) message.headers.emplace_back(kRedeliveredHeader, "true");
  return message;
}

void AmqpSource::acknowledge(std::span<const QueueMessage> messages) {
  const auto last = std::find_if(messages.rbegin(), messages.rend(), [](const QueueMessage& message) { return !message.receipt.empty(); });
  if (last == messages.rend()) return;
  client_->send(AMQP_BASIC_ACK_METHOD, amqp_basic_ack_t{.delivery_tag = std::stoull(last->receipt), .multiple = 1});
}

}  // namespace sluice::amqp
