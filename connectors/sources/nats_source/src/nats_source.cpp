// SPDX-License-Identifier: Apache-2.0
#include "nats_source.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <sluice/json_writer.hpp>

namespace sluice::nats {
namespace {

constexpr std::int64_t kConsumerNotFound = 10014;
constexpr std::int64_t kStreamNotFound = 10059;
constexpr Duration kPullWaitMin{50};
constexpr Duration kServerTimerSlack{500};
constexpr Duration kRedeliveryWaitMax{30'000};
constexpr std::chrono::seconds kReviewInterval{5};
constexpr std::uint64_t kListedHolesMax = 50'000;  // keeps the response below the default max_payload

std::int64_t nanoseconds_of(Duration duration) {
  return std::chrono::nanoseconds(duration).count();
}

void validate_name(const char* pointer, const std::string& name) {
  if (!is_subject(name) || name.find_first_of("./\\*>") != std::string::npos) {
    throw ConfigError(pointer, "\"" + name + "\" is not a valid JetStream name", "use no spaces, dots, slashes or wildcards");
  }
}

}  // namespace

void SourceSettings::bind(Binding<SourceSettings>& b) {
  b.optional("stream", &SourceSettings::stream, "", {.max = 255},
             "JetStream stream, which must exist. Empty subscribes to `subject` in core NATS.");
  b.optional("consumer", &SourceSettings::consumer, "", {.max = 255}, "Durable consumer. Empty uses `sluice-` and the connector key.");
  b.optional("subject", &SourceSettings::subject, "", "Subject filter, with the wildcards `*` and `>`. Empty reads the whole stream.");
  b.optional("start_from", &SourceSettings::start, QueueStart::kEarliest,
             "Where a new consumer starts, on the connector's first run only.");
  b.alias("start", "start_from");
  b.optional("ack_wait", &SourceSettings::ack_wait, std::chrono::seconds(5), {std::chrono::seconds(1), kRedeliveryWaitMax},
             "How long a new consumer waits before it redelivers an unacknowledged message.");
  b.optional("key_header", &SourceSettings::key_header, "", "Header that holds the record's key. Without it, the key is the subject.");
  b.optional("format", &SourceSettings::format, MessageFormat::kRaw, "Format label for the payloads, which are not parsed.");
  bind_gaps(b);
  bind_client(b);
}

void SourceSettings::validate() const {
  validate_client();
  validate_gaps();
  if (stream.empty() && subject.empty()) {
    throw ConfigError("/stream", "the source has nothing to read", "set `stream` for JetStream, or `subject` alone for core NATS");
  }
  if (!stream.empty()) validate_name("/stream", stream);
  if (!consumer.empty()) validate_name("/consumer", consumer);
  if (!subject.empty() && !is_subject(subject, /*allow_wildcards=*/true)) {
    throw ConfigError("/subject", "this is not a valid subject filter", "use no spaces or empty tokens; the wildcard > must be last");
  }
}

NatsSource::NatsSource(Config settings, Context& context)
    : QueueSource(context, settings.connect.policy()), settings_(std::move(settings)) {
  if (settings_.consumer.empty()) settings_.consumer = "sluice-" + std::string(context.connector_key());
  if (!is_core()) validate_name("/consumer", settings_.consumer);
}

void NatsSource::poll(const PollRequest& request, SourceWriter& writer) {
  draining_ = request.draining;
  QueueSource::poll(request, writer);
}

std::string NatsSource::save() const {
  const std::string saved = '\n' + removals_.encode() + '\n';
  return saved.size() > 2 ? saved : "";
}

void NatsSource::restore(std::string_view saved) {
  if (saved.empty()) return;
  const std::size_t gaps = saved.rfind('\n');
  removals_.restore(saved.substr(0, gaps));
  gaps_.restore(saved.substr(gaps + 1));
}

void NatsSource::report(std::string loss) {
  if (!loss.empty()) gaps_.add(std::move(loss));
}

StreamState NatsSource::stream_state(std::string_view request) {
  const JsonValue info = client_->parse_json(call("$JS.API.STREAM.INFO." + settings_.stream, request));
  if (!info["error"].exists()) return StreamState::parse(info);
  throw ConnectorError("nats.failed",
                       "cannot inspect JetStream stream " + settings_.stream + ": " + std::string(info["error"]["description"].text()));
}

void NatsSource::watch_removals(const ConsumerState& consumer) {
  watches_removals_ = false;
  try {
    const StreamState stream = stream_state();
    report(removals_.connected(stream, consumer.delivered, consumer_is_new_ || consumer.is_unused_on(stream)));
  } catch (const ConnectorError& error) {
    if (error.outcome().code != "nats.access_denied") throw;
    context().set_condition({.code = "queue.gaps_unchecked",
                             .text = "messages that leave stream " + settings_.stream + " before they are read cannot be detected",
                             .hint = "allow the user to publish to $JS.API.STREAM.INFO." + settings_.stream});
    return;
  }
  context().clear_condition("queue.gaps_unchecked");
  watches_removals_ = true;
  consumer_is_new_ = false;
}

void NatsSource::review_removals() {
  const std::uint64_t now_ns = context().monotonic_ns();
  if (!watches_removals_ || settings_.subject.empty() || now_ns < review_due_ns_) return;
  const bool was_away = review_due_ns_ == 0 || std::chrono::nanoseconds(now_ns - review_due_ns_) > kReviewInterval;
  review_due_ns_ = net::deadline_after(context(), kReviewInterval);
  StreamState state = stream_state();
  if (!removals_.needs_review(state, was_away)) return;
  if (state.holes > 0 && state.holes <= kListedHolesMax) state = stream_state(R"({"deleted_details":true})");
  report(removals_.review(state));
}

// The first message also proves that the server has accepted the subscription.
void NatsSource::subscribe() {
  if (is_subscribed_) report_interruption("the source was paused");
  client_.emplace(settings_, context(), Client::Inbox::kWithout);
  client_->subscribe(settings_.subject);
  client_->ping();
  if (const std::optional<Frame> frame = client_->receive_until_pong()) received_.push_back(message_of(*frame));
  is_subscribed_ = true;
}

void NatsSource::report_interruption(std::string_view reason) {
  is_subscribed_ = false;
  interruptions_.add("the subscription to " + settings_.subject + " was interrupted, so messages may be lost: " + std::string(reason));
}

// A drain reads only once, so it takes every message that the server has accepted.
void NatsSource::read_subscription(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) {
  const std::size_t before = out.size();
  std::ranges::move(std::exchange(received_, {}), std::back_inserter(out));
  try {
    while (!draining_ && out.size() - before < count) {
      const std::optional<Frame> frame = client_->try_receive(out.size() == before ? wait : Duration(0));
      if (!frame) break;
      out.push_back(message_of(*frame));
    }
    if (draining_) client_->unsubscribe();
    if (draining_ || (out.size() == before && context().monotonic_ns() >= ping_due_ns_)) {
      client_->ping();
      while (const std::optional<Frame> frame = client_->receive_until_pong()) out.push_back(message_of(*frame));
      ping_due_ns_ = net::deadline_after(context(), settings_.timeout / 2);
    }
  } catch (const ConnectorError& error) {
    report_interruption(error.what());
    throw;
  }
}

void NatsSource::connect() {
  if (is_core()) return subscribe();
  context().set_finished(false);
  review_due_ns_ = 0;
  received_.clear();
  sequences_.clear();
  client_.emplace(settings_, context());
  const JsonValue info = find_or_create_consumer();
  const JsonValue config = info["config"];
  check_consumer(config);
  const auto limit = [&](const char* name) { return parse_number(config[name].text()).value_or(UINT64_MAX); };
  pull_count_max_ = std::max<std::uint64_t>(1, std::min(limit("max_batch"), limit("max_ack_pending") / kDescriptor.max_batches_in_flight));
  first_pull_ns_ = 0;
  const bool has_unacknowledged = info["num_ack_pending"].as_int64().value_or(0) > 0;
  const std::chrono::nanoseconds ack_wait(config["ack_wait"].as_int64().value_or(0));
  watch_removals(ConsumerState::parse(info));  // invalidates info
  if (!has_unacknowledged) return;
  // The server redelivers those messages only after ack_wait. An earlier pull would let newer messages overtake them.
  const Duration delay = std::min(std::chrono::ceil<Duration>(ack_wait), kRedeliveryWaitMax) + kServerTimerSlack;
  context().log(LogLevel::kInfo, "waiting " + format_duration(delay) + " for JetStream to redeliver unacknowledged messages");
  first_pull_ns_ = net::deadline_after(context(), delay);
}

std::string NatsSource::api_subject(std::string_view operation) const {
  return "$JS.API.CONSUMER." + std::string(operation) + "." + settings_.stream + "." + settings_.consumer;
}

JsonValue NatsSource::find_or_create_consumer() {
  JsonValue info = client_->parse_json(call(api_subject("INFO"), ""));
  if (info["error"]["err_code"].as_int64() == kConsumerNotFound) {
    std::string request;
    JsonWriter json(request, JsonWriter::Text::kUnchecked);
    json.begin_object().key("config").begin_object().key("ack_policy").string("explicit").key("max_ack_pending").number(-1);
    json.key("ack_wait").number(nanoseconds_of(settings_.ack_wait));
    write_unless_empty("durable_name", settings_.consumer, json);
    json.key("deliver_policy").string(start_position(settings_.start) == QueueStart::kLatest ? "new" : "all");
    write_unless_empty("filter_subject", settings_.subject, json);
    json.end_object().key("stream_name").string(settings_.stream).end_object();
    info = client_->parse_json(call(api_subject("DURABLE.CREATE"), request));
    consumer_is_new_ = true;
  }
  if (const JsonValue error = info["error"]; error.exists()) {
    const std::string message = "cannot read JetStream stream " + settings_.stream + ": " + std::string(error["description"].text());
    if (error["err_code"].as_int64() == kStreamNotFound) throw ConnectorError("nats.no_stream", message, {.hint = "create the stream"});
    throw ConnectorError("nats.failed", message);
  }
  return info;
}

// Refuses an existing consumer whose settings could lose messages.
void NatsSource::check_consumer(JsonValue config) const {
  const auto require = [&](bool holds, const std::string& problem) {
    if (holds) return;
    throw ConnectorError("nats.failed", "consumer " + settings_.consumer + " " + problem,
                         {.hint = "change the consumer on the server, or set another consumer name"});
  };
  const std::string filter(config["filter_subject"].text());
  require(config["deliver_subject"].text().empty(), "is a push consumer");
  require(config["ack_policy"].text() == "explicit", "does not have the ack_policy explicit");
  require(config["max_deliver"].as_int64().value_or(0) <= 0, "gives up on a message after max_deliver attempts");
  require(!config["headers_only"].as_bool().value_or(false), "delivers headers only");
  require(filter == settings_.subject, "has the filter \"" + filter + "\", but subject is \"" + settings_.subject + "\"");
}

void NatsSource::fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) {
  if (is_core()) return read_subscription(count, wait, out);
  if (draining_ || context().monotonic_ns() < first_pull_ns_) return;
  review_removals();
  if (received_.empty()) pull(std::min<std::uint64_t>(count, pull_count_max_), std::max(wait, kPullWaitMin));
  if (context().is_one_off()) context().set_finished(out.empty() && received_.empty() && has_consumed_all());
  if (watches_removals_ && removals_.needs_state(sequences_)) {
    const StreamState state = stream_state();  // may add to sequences_
    if (std::exchange(consumer_is_new_, false)) report(removals_.connected(state, 0, true));
    report(removals_.pulled(state, sequences_, out.empty()));
  }
  sequences_.clear();
  std::ranges::move(received_, std::back_inserter(out));
  received_.clear();
}

// An empty pull proves nothing: it may have expired on a busy server.
bool NatsSource::has_consumed_all() {
  const JsonValue info = find_or_create_consumer();
  return info["num_pending"].as_int64() == 0 && info["num_ack_pending"].as_int64() == 0;
}

// With both no_wait and expires, the server waits for the first message, and ends the request once it has no more.
void NatsSource::pull(std::size_t count, Duration wait) {
  std::string request;
  JsonWriter json(request);
  json.begin_object().key("no_wait").boolean(true).key("batch").number(count).key("expires").number(nanoseconds_of(wait)).end_object();
  const std::uint64_t id = client_->request(api_subject("MSG.NEXT"), request);
  while (received_.size() < count) {
    const std::optional<Frame> frame = client_->try_receive(wait + kServerTimerSlack);
    if (!frame) {
      // A request can expire without a status. Check that the server and the consumer are still there.
      check_consumer(find_or_create_consumer()["config"]);
      return;
    }
    if (keep_if_delivery(*frame) || client_->request_id(*frame) != id) continue;
    if (frame->status().starts_with("404") || frame->status().starts_with("408")) return;
    throw ConnectorError("nats.failed",
                         "the pull from consumer " + settings_.consumer + " ended with status " + std::string(frame->status()));
  }
}

// Only the last acknowledgement asks for a response. The server processes them in order.
void NatsSource::acknowledge(std::span<const QueueMessage> messages) {
  if (is_core()) return;
  for (const QueueMessage& message : messages.first(messages.size() - 1)) client_->publish(message.receipt, "+ACK");
  call(messages.back().receipt, "+ACK");
}

std::string_view NatsSource::call(std::string_view subject, std::string_view body) {
  const std::uint64_t id = client_->request(subject, body);
  for (;;) {
    const Frame frame = client_->receive();
    if (keep_if_delivery(frame) || client_->request_id(frame) != id) continue;
    if (frame.status().empty()) return frame.body;
    throw ConnectorError("nats.failed", "JetStream does not respond on " + std::string(subject),
                         {.hint = "check that JetStream is enabled for the account"});
  }
}

QueueMessage NatsSource::message_of(const Frame& frame) const {
  QueueMessage message{.key = std::string(frame.subject),
                       .payload = std::string(frame.body),
                       .headers = parse_headers(frame.headers),
                       .format = settings_.format,
                       .receipt = std::string(frame.reply)};
  for (const auto& [name, value] : message.headers) {
    if (!name.empty() && name == settings_.key_header) message.key = value;
  }
  message.headers.emplace_back("nats.subject", frame.subject);
  return message;
}

bool NatsSource::keep_if_delivery(const Frame& frame) {
  const std::optional<Delivery> delivery = parse_delivery(frame.reply);
  if (!delivery) return false;
  QueueMessage message = message_of(frame);
  message.timestamp_us = delivery->timestamp_us;
  message.headers.emplace_back("nats.sequence", std::to_string(delivery->sequence));
  received_.push_back(std::move(message));
  sequences_.push_back(delivery->sequence);
  return true;
}

}  // namespace sluice::nats
