// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cctype>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include <sluice/connector/codes.hpp>
#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/http/api.hpp>
#include <sluice/json_pointer.hpp>
#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>
#include <sluice/time/time_parser.hpp>
#include <sluice/utf8.hpp>

namespace sluice::loki_sink {
namespace {

constexpr std::string_view kPushPath = "/loki/api/v1/push";
constexpr std::int64_t kSecondsMax = 9'000'000'000;     // in nanoseconds, it fits into 64 bits
constexpr std::int64_t kSpanMaxNs = 1'800'000'000'000;  // half of Loki's default window for late entries

constexpr Code kCodes[] = {
    {"loki.not_stored", CodeKind::kRetry, "The response to a push was not 204. Loki blocks the tenant's ingestion, or `url` is not Loki."},
    {"loki.time", CodeKind::kInvalidInput, "The record's time is missing, is not RFC 3339, or is outside the years 1970 to 2255."},
};

struct Settings : HttpApiSettings {
  std::map<std::string, std::string> labels;
  std::string tenant;
  std::string time_field;

  static void bind(Binding<Settings>& b) {
    bind_api(b);
    b.optional("labels", &Settings::labels, {}, {.min = 0, .max = 64},
               "Further labels. Each value is a template, and an empty one removes a default label.");
    b.optional("tenant", &Settings::tenant, "", "Tenant of a multi-tenant Loki, sent as X-Scope-OrgID.");
    b.optional("time_field", &Settings::time_field, "", "Top-level field with the entry's time in RFC 3339. Empty uses the record's time.");
    b.normalize([](Settings& settings) {
      if (!settings.tenant.empty()) settings.headers.insert_or_assign("X-Scope-OrgID", Secret(settings.tenant));
    });
  }
  [[nodiscard]] std::map<std::string, NameTemplate> label_templates() const {
    std::map<std::string, NameTemplate> templates;
    for (const auto& [name, pattern] : labels) {
      const std::string pointer = child_pointer("/labels", name);
      const bool is_word = std::ranges::all_of(name, [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; });
      if (!is_word || name.find_first_not_of("0123456789") != 0)
        throw ConfigError(pointer, '"' + name + "\" is not a valid label name", "use letters, digits and _, and start with a letter");
      templates.try_emplace(name, pointer, pattern);
    }
    return templates;
  }
  void validate() const {  // NOLINT(bugprone-derived-method-shadowing-base-method)
    HttpApiSettings::validate();
    static_cast<void>(label_templates());
  }
};

// Loki keeps only one of several equal lines with the same time. These nanoseconds tell them apart, and are the same in every attempt.
std::int64_t tie_breaker(const Record& record) {
  const sluice_record& abi = record.abi();
  const auto offset = static_cast<std::int64_t>((record.is_redriven() ? abi.origin->offset : abi.offset) % 1'000'000);
  const std::int64_t part = (abi.flags & SLUICE_RECORD_IS_PART) == 0 ? 0 : abi.part_index;
  // Each offset has room for 100 parts. Further ones get a range of their own, so that they cannot merge with the next record's lines.
  return part < 100 ? (offset * 100) + part : 100'000'000 + (offset % 10'000 * 10'000) + part;
}

class LokiSink final : public ChunkedSink {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "loki_sink", .summary = "Pushes log lines to Grafana Loki"};

  LokiSink(const Settings& settings, Context& context)
      : ChunkedSink(context, {.max_records = 10'000}),
        api_(settings, context),
        path_(settings.url.ends_with(kPushPath) ? "" : kPushPath),
        time_field_(settings.time_field),
        labels_(settings.label_templates()) {}

  // An empty push needs the same permission as a real one. Loki 3 responds with 422.
  void open() override {
    check_connectivity(context(), api_.settings().connect.policy(), [this] {
      try {
        post("");
      } catch (const OutcomeError& error) {
        if (error.outcome().http_status != 422) throw;
      }
    });
  }

  // After a 400, Loki has stored the valid entries. The bisection sends them again unchanged, so Loki deduplicates them.
  void push(const Batch& batch, std::span<const Record> records) override {
    std::map<std::string, Entries> by_labels;
    for (const Record& record : records) append_entry(record, by_labels[labels_of(batch, record)]);
    std::string streams;
    for (const auto& [labels, entries] : by_labels)
      streams.append(streams.empty() ? "" : ",")
          .append(R"({"stream":{)")
          .append(labels)
          .append(R"(},"values":[)")
          .append(entries.json)
          .append("]}");
    post(streams);
  }

 private:
  struct Entries {
    std::string json;
    std::int64_t earliest_ns = INT64_MAX;
    std::int64_t latest_ns = 0;
  };

  void post(const std::string& streams) {
    const int status = api_.post(path_, R"({"streams":[)" + streams + "]}").status;
    if (status == 204) return;
    throw ConnectorError("loki.not_stored", "the server responded " + std::to_string(status) + " instead of 204",
                         {.hint = "check that `url` is Loki's; 260 means that Loki blocks the tenant's ingestion"});
  }

  // Each partition is a stream of its own, because Loki rejects entries that are far behind their stream's newest.
  std::string labels_of(const Batch& batch, const Record& record) {
    const Batch::Location origin = batch.origin_of(record);
    std::map<std::string_view, std::string> labels{{"job", std::string(origin.stream)}};
    if (origin.topic != origin.stream) labels["topic"] = origin.topic;
    if (origin.partition > 0) labels["partition"] = std::to_string(origin.partition);
    for (const Header& header : record.headers()) {
      if (header.name() == "file.path") labels["filename"] = header.value();
    }
    for (auto& [name, pattern] : labels_) {
      try {
        pattern.render(batch, record, labels[name]);
      } catch (const RecordError&) {
        labels.erase(name);  // a line without the field, such as a stack trace, must still arrive
      }
    }
    std::string json;
    for (const auto& [name, value] : labels) {
      if (value.empty() || !is_utf8(value)) continue;
      json.append(json.empty() ? "\"" : ",\"").append(name).append("\":");
      append_json_string(value, json);
    }
    return json;
  }

  void append_entry(const Record& record, Entries& entries) {
    if (record.is_tombstone()) throw RecordError("record.invalid_payload", "the record is a tombstone, which has no line to store");
    if (!is_utf8(record.payload_or_empty())) throw RecordError("record.invalid_payload", "the payload is not valid UTF-8");
    const std::int64_t time = time_of(record) + tie_breaker(record);
    entries.earliest_ns = std::min(entries.earliest_ns, time);
    entries.latest_ns = std::max(entries.latest_ns, time);
    // This splits the chunk. If it were sent twice, Loki would reject its stored early entries as too far behind.
    if (entries.latest_ns - entries.earliest_ns > kSpanMaxNs) throw RecordError("loki.time", "the entries are too far apart for one push");
    std::string& out = entries.json;
    out.append(out.empty() ? "[\"" : ",[\"").append(std::to_string(time)).append("\",");
    append_json_string(line_of(record.payload_or_empty()), out);
    out += ']';
  }

  // An event that has only a message is stored as that text.
  std::string_view line_of(std::string_view payload) {
    if (!payload.starts_with(R"({"message":")")) return payload;
    try {
      const JsonValue event = document_.parse(payload);
      return ++event.begin() == event.end() ? event["message"].text() : payload;
    } catch (const RecordError&) {
      return payload;
    }
  }

  std::int64_t time_of(const Record& record) {
    UnixTime time{.seconds = record.event_time_us() / 1'000'000, .nanoseconds = record.event_time_us() % 1'000'000 * 1000};
    if (!time_field_.empty()) {
      const auto written = parse_rfc3339_time(document_.parse(record.payload_or_empty())[time_field_].text());
      if (!written) throw RecordError("loki.time", "the field " + time_field_ + " has no RFC 3339 time", {.hint = "check `time_field`"});
      time = *written;
    }
    if (time.seconds < 0 || time.seconds > kSecondsMax) throw RecordError("loki.time", "the time is outside the years 1970 to 2255");
    return (time.seconds * 1'000'000'000) + time.nanoseconds;
  }

  HttpApi api_;
  std::string path_;
  std::string time_field_;
  std::map<std::string, NameTemplate> labels_;
  JsonDocument document_;
};

}  // namespace
}  // namespace sluice::loki_sink

SLUICE_PLUGIN("loki_sink", SLUICE_SDK_VERSION, sluice::loki_sink::LokiSink);
SLUICE_CODES(sluice::loki_sink::kCodes);
