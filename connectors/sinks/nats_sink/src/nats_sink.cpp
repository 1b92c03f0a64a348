// SPDX-License-Identifier: Apache-2.0
#include "nats_sink.hpp"

#include <algorithm>

namespace sluice::nats {
namespace {

constexpr std::int64_t kMessageTooLarge = 10054;
constexpr std::int64_t kHeadersTooLarge = 10097;
constexpr const char* kSubjectHint = "a subject is at most 2048 bytes of UTF-8 without spaces, wildcards or empty tokens";
// These headers are commands to the server. Nats-Rollup, for example, purges the stream.
constexpr std::string_view kControlPrefix = "Nats-";

bool is_header_name(std::string_view name) {
  return std::ranges::all_of(name, [](unsigned char c) { return c > ' ' && c <= '~' && c != ':'; }) && !name.starts_with(kControlPrefix);
}

void append_header(std::string_view name, std::string_view value, std::string& out) {
  if (!is_header_name(name) || value.find_first_of("\r\n") != std::string_view::npos) {
    throw RecordError("nats.record_rejected", "header " + std::string(name) + " has an invalid name or a line break",
                      {.hint = "remove the header, or set forward_headers = false"});
  }
  out.append(name).append(": ").append(value).append("\r\n");
}

bool is_reserved(std::string_view subject) {
  return subject.starts_with('$') || subject.starts_with("_INBOX.");
}

}  // namespace

void SinkSettings::bind(Binding<SinkSettings>& b) {
  b.optional("subject", &SinkSettings::subject, "{stream}.{topic}", "Name template of the subject.");
  b.optional("jetstream", &SinkSettings::jetstream, true,
             "Wait for a stream to store each message. With `false`, only the current subscribers get it.");
  b.optional("allow_separators", &SinkSettings::allow_separators, false, "Allow `.` in a key, header or field that `subject` uses.");
  b.optional("forward_headers", &SinkSettings::headers, true, "Send the record's headers, except those that start with `Nats-`.");
  b.alias("headers", "forward_headers");
  b.optional("key_header", &SinkSettings::key_header, "", "Header for the record's key. Empty omits the key.");
  bind_client(b);
}

void SinkSettings::validate() const {
  validate_client();
  if (!is_subject(NameTemplate("/subject", subject).example())) throw ConfigError("/subject", "this is not a valid subject", kSubjectHint);
  if (!is_header_name(key_header))
    throw ConfigError("/key_header", "a header name must be ASCII without spaces, colons or a leading \"Nats-\"");
}

void NatsSink::connect() {
  last_confirmed_ = 0;
  early_responses_.clear();
  client_.emplace(settings_, context(), settings_.jetstream ? Client::Inbox::kWith : Client::Inbox::kWithout);
}

void NatsSink::send(const Batch& batch, const Record& record) {
  subject_template_.render(batch, record, subject_, settings_.allow_separators ? "" : ".");
  if (!is_subject(subject_)) throw RecordError("nats.record_rejected", "the record's subject is invalid", {.hint = kSubjectHint});
  if (is_reserved(subject_) && !is_reserved(settings_.subject))
    throw RecordError("nats.record_rejected", "subject " + subject_ + " is reserved");
  encode_headers(batch, record);
  const std::size_t bytes = headers_.size() + record.payload_or_empty().size();
  if (bytes > client_->max_payload()) {
    throw RecordError("nats.record_rejected", "the message has " + std::to_string(bytes) + " bytes, and the server's max_payload is " +
                                                  std::to_string(client_->max_payload()));
  }
  if (settings_.jetstream) {
    client_->request(subject_, record.payload_or_empty(), headers_);
  } else {
    client_->publish(subject_, record.payload_or_empty(), headers_);
    needs_ping_ = true;
  }
}

void NatsSink::encode_headers(const Batch& batch, const Record& record) {
  // The ID includes the connector key, because two sinks may publish the same record to one stream.
  headers_.assign("NATS/1.0\r\nNats-Msg-Id: ").append(context().connector_key()).append(":");
  append_dedup_key(batch, record, headers_);
  headers_ += "\r\n";
  if (!settings_.key_header.empty() && record.has_key()) append_header(settings_.key_header, record.key_or_empty(), headers_);
  for (const Header& header : record.headers()) {
    if (!settings_.headers || header.name().starts_with(kControlPrefix) || header.name() == settings_.key_header) continue;
    append_header(header.name(), header.value(), headers_);
  }
  headers_ += "\r\n";
}

// Returns a missing value for an empty response, which the server sends if nothing listens on the subject.
JsonValue NatsSink::next_response() {
  const auto parse = [this](std::string_view body) { return body.empty() ? JsonValue() : client_->parse_json(body); };
  const std::uint64_t wanted = ++last_confirmed_;
  if (const auto early = early_responses_.extract(wanted)) return parse(early.mapped());
  for (;;) {
    const Frame frame = client_->receive();
    const std::uint64_t id = client_->request_id(frame);
    if (id == wanted) return parse(frame.body);
    if (id > wanted) early_responses_.emplace(id, frame.body);
  }
}

void NatsSink::confirm(const Batch& batch, const Record& record) {
  if (!settings_.jetstream) {
    if (std::exchange(needs_ping_, false)) client_->ping();
    while (client_->receive_until_pong()) continue;
    return;
  }
  const JsonValue response = next_response();
  const JsonValue error = response["error"];
  const bool acknowledged = !error.exists() && response["stream"].exists() && response["seq"].exists();
  if (acknowledged && response["seq"].as_int64() != 0) return;
  subject_template_.render(batch, record, subject_);
  // A clustered server remembers an ID before it stores the message, and keeps the ID if the write is lost in an election.
  if (acknowledged) {
    throw ConnectorError("nats.failed", "JetStream reports a message for " + subject_ + " as a duplicate, but has not stored it",
                         {.hint = "the write is retried, and succeeds when the stream's duplicate_window has passed"});
  }
  if (!error.exists()) {
    throw ConnectorError("nats.no_stream", "no JetStream stream acknowledged subject " + subject_,
                         {.hint = "create a stream that captures this subject, or set `jetstream = false` for core NATS"});
  }
  const std::string message = "JetStream rejected a message for " + subject_ + ": " + std::string(error["description"].text());
  const std::int64_t code = error["err_code"].as_int64().value_or(0);
  if (code == kMessageTooLarge || code == kHeadersTooLarge) throw RecordError("nats.record_rejected", message);
  throw ConnectorError("nats.failed", message);
}

}  // namespace sluice::nats
