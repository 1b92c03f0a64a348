// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cctype>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/connector/codes.hpp>
#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/http/api.hpp>
#include <sluice/json_pointer.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/name_template.hpp>
#include <sluice/plugin.hpp>
#include <sluice/time/time_parser.hpp>
#include <sluice/utf8.hpp>

#include "known_limits.hpp"

namespace sluice::loki_sink {
namespace {

constexpr std::string_view kPushPath = "/loki/api/v1/push";
constexpr std::int64_t kSecondsMax = 9'000'000'000;  // in nanoseconds, it fits into 64 bits
constexpr std::size_t kKnownStreamsMax = 10'000;
constexpr std::uint64_t kUnlabelledLinesMax = 100;  // a few lines, such as a stack trace, may lack a field
constexpr const char* kProbeFailed = "http.probe_failed";
constexpr const char* kUrlHint = "check the scheme and path of `url`";
constexpr const char* kOldEntryHint =
    "If the entry is too old, raise Loki's reject_old_samples_max_age. If it is too far behind, add a label to `labels` that starts a new "
    "stream. Then retry the dead letters.";

constexpr Code kCodes[] = {
    {"loki.empty_label", CodeKind::kInvalidInput,
     "No line has had a value for a label since the sink started. Check the label's template, and that no transform removes its field."},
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
        labels_(settings.label_templates()) {
    for (const auto& [name, pattern] : settings.labels) {
      if (!pattern.empty()) empty_labels_.insert(name);
    }
  }

  // An empty push needs the same permission as a real one. A server may refuse it for being empty, as Loki 3 does with 422.
  void open() override {
    try {
      post({});
    } catch (const OutcomeError& error) {
      if (error.outcome().http_status == 422) return;
      if (error.outcome().http_status != 400) throw;
      probe_refusal_ = error.outcome().text;
      context().set_condition(
          {.code = kProbeFailed, .severity = Severity::kInfo, .text = "an empty push failed: " + probe_refusal_, .hint = kUrlHint});
    }
  }

  // A RecordError before the request splits the chunk without repeating an entry.
  void push(const Batch& batch, std::span<const Record> records) override {
    Streams streams;
    Measures measures;
    for (const Record& record : records) {
      const auto stream = streams.try_emplace(labels_of(batch, record)).first;
      stream->second.add(entry_of(record));
      measures = measure_last(stream->first, stream->second);
      if (records.size() > 1 && !(limits_.allow(measures) && is_window_known(stream->first, measures)))
        throw RecordError("loki.not_stored", "Loki may reject this entry, so it is sent alone");
    }
    try {
      post(streams);
    } catch (const OutcomeError& error) {
      if (error.outcome().text == probe_refusal_)
        throw ConnectorError(error.outcome().code, probe_refusal_, {.hint = kUrlHint, .http_status = 400});
      if (records.size() > 1 || error.outcome().http_status != 400) throw;
      limits_.note_rejected(measures);
      if (measures.age_ns <= kHalfWindowNs) throw;
      throw RecordError(error.outcome().code, error.outcome().text, {.hint = kOldEntryHint, .http_status = 400});
    }
    if (!std::exchange(probe_refusal_, {}).empty()) context().clear_condition(kProbeFailed);
    if (records.size() == 1) limits_.note_accepted(measures);
    if (newest_ns_.size() > kKnownStreamsMax) newest_ns_.clear();
    for (const auto& [labels, stream] : streams) {
      std::int64_t& newest = newest_ns_[labels];
      newest = std::max(newest, stream.latest_ns);
      for (const auto& label : labels) note_value(label.first);
    }
    count_lines(records);
  }

 private:
  using Labels = std::map<std::string, std::string>;
  struct Entry {
    std::int64_t time_ns;
    std::string line;
  };
  struct Stream {
    std::vector<Entry> entries;
    std::int64_t earliest_ns = INT64_MAX;
    std::int64_t latest_ns = 0;

    void add(Entry entry) {
      earliest_ns = std::min(earliest_ns, entry.time_ns);
      latest_ns = std::max(latest_ns, entry.time_ns);
      // This splits the chunk. If it were sent twice, Loki would reject its stored early entries as too far behind.
      if (latest_ns - earliest_ns > kHalfWindowNs) throw RecordError("loki.time", "the entries are too far apart for one push");
      entries.push_back(std::move(entry));
    }
  };
  using Streams = std::map<Labels, Stream>;

  [[nodiscard]] Measures measure_last(const Labels& labels, const Stream& stream) const {
    const Entry& entry = stream.entries.back();
    const std::int64_t age = (context().wall_us() * 1000) - entry.time_ns;
    const auto known = newest_ns_.find(labels);
    Measures measures{.line_bytes = std::ssize(entry.line),
                      .labels = std::ssize(labels),
                      .age_ns = age,
                      .ahead_ns = -age,
                      .behind_ns = std::max(stream.latest_ns, known == newest_ns_.end() ? 0 : known->second) - entry.time_ns};
    for (const auto& [name, value] : labels) measures.label_bytes = std::max({measures.label_bytes, std::ssize(name), std::ssize(value)});
    return measures;
  }

  // An old entry may be too far behind the entries that an earlier run has stored.
  [[nodiscard]] bool is_window_known(const Labels& labels, const Measures& entry) const {
    return entry.age_ns <= kHalfWindowNs || newest_ns_.contains(labels);
  }

  void note_value(const std::string& label) {
    if (empty_labels_.erase(label) > 0) context().clear_condition("loki.empty_label", label);
  }

  // A first one-off run must warn even after a few lines. An earlier run may have stored the label, so a later one needs more evidence,
  // and ignores the lines that have only a message, such as those of a stack trace.
  void count_lines(std::span<const Record> records) {
    is_first_run_ = is_first_run_ || records.front().offset() == 0;
    const std::uint64_t enough = is_first_run_ && context().is_one_off() ? 1 : kUnlabelledLinesMax;
    if (empty_labels_.empty() || lines_ >= enough) return;
    for (const Record& record : records) {
      const std::string_view payload = record.payload_or_empty();
      if (is_first_run_ || line_of(payload).size() == payload.size()) ++lines_;
    }
    if (lines_ >= enough) report_empty_labels();
  }

  void report_empty_labels() const {
    for (const std::string& name : empty_labels_) {
      context().set_condition({.code = "loki.empty_label",
                               .subject = name,
                               .text = "no line has had a value for the label " + name + ", so Loki's streams lack it",
                               .hint = "Check the template in `labels`, and that no transform removes its field."});
    }
  }

  void post(const Streams& streams) {
    std::string body;
    JsonWriter json(body);
    json.begin_object().key("streams").begin_array();
    for (const auto& [labels, stream] : streams) {
      json.begin_object().key("stream").begin_object();
      for (const auto& [name, value] : labels) json.key(name).string(value);
      json.end_object().key("values").begin_array();
      for (const Entry& entry : stream.entries) json.begin_array().string(std::to_string(entry.time_ns)).string(entry.line).end_array();
      json.end_array().end_object();
    }
    json.end_array().end_object();
    const int status = api_.post(path_, body).status;
    if (status == 204) return;
    throw ConnectorError("loki.not_stored", "the server responded " + std::to_string(status) + " instead of 204",
                         {.hint = "check that `url` is Loki's; 260 means that Loki blocks the tenant's ingestion"});
  }

  // Each partition is a stream of its own, because Loki rejects entries that are far behind their stream's newest.
  Labels labels_of(const Batch& batch, const Record& record) {
    const Batch::Location origin = batch.origin_of(record);
    Labels labels{{"job", std::string(origin.stream)}};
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
    std::erase_if(labels, [](const auto& label) { return label.second.empty() || !is_utf8(label.second); });
    return labels;
  }

  Entry entry_of(const Record& record) {
    if (record.is_tombstone()) throw RecordError("record.invalid_payload", "the record is a tombstone, which has no line to store");
    if (!is_utf8(record.payload_or_empty())) throw RecordError("record.invalid_payload", "the payload is not valid UTF-8");
    const std::int64_t time = time_of(record) + tie_breaker(record);
    return {.time_ns = time, .line = std::string(line_of(record.payload_or_empty()))};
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
  KnownLimits limits_;
  std::string probe_refusal_;                 // a push that gets this error too is not refused for its entries
  std::map<Labels, std::int64_t> newest_ns_;  // that Loki has accepted
  std::set<std::string> empty_labels_;        // the configured labels that have had no value
  std::uint64_t lines_ = 0;
  bool is_first_run_ = false;  // the sink has had a partition's first record
};

}  // namespace
}  // namespace sluice::loki_sink

SLUICE_PLUGIN("loki_sink", SLUICE_SDK_VERSION, sluice::loki_sink::LokiSink);
SLUICE_CODES(sluice::loki_sink::kCodes);
