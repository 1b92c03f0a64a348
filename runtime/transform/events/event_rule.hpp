// SPDX-License-Identifier: Apache-2.0
// Turns a record into an event, which is a JSON object. docs/reference/events.md specifies the rule.
//
// A job derives further keys of `event`. With `steps_only`, only a sink's transforms see events. With `as_text`, a payload is a message
// unless it is labelled as JSON. With `own_time`, every extended object gives the record its time, as a log's line does. `topics.NAME` is a
// table of the keys that replaces the others for one topic, for a job with different kinds of sources.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/value/value.hpp"
#include "core/entry/record.hpp"
#include "runtime/transform/options.hpp"

namespace sluice::transform {

inline constexpr std::string_view kMessageField = "message";
// Marks an object that had its time and origin when a step changed it, so that a deleted field is not added again.
inline constexpr std::string_view kCompleteEventHeader = "sluice.event";
// Holds the source's key after `set_key`, if that key is the origin.
inline constexpr std::string_view kSourceKeyHeader = "sluice.source_key";

// Whether the text starts like a JSON object. Such a payload never becomes a message, even if it is malformed.
[[nodiscard]] bool starts_like_object(std::string_view text);
[[nodiscard]] bool starts_like_array(const RecordView& record);

// The connector's setting `event`. A result depends only on the arguments, so a replay gives the same bytes. One thread at a time.
class EventRule {
 public:
  // `setting` is true or a table.
  [[nodiscard]] static Configured<EventRule> read(const Value& setting);
  // Takes a validated setting as JSON, or an empty text. Returns null if the text is empty.
  [[nodiscard]] static std::unique_ptr<EventRule> for_sink(std::string_view setting_json);

  // The rule in `topics`, or else this one.
  [[nodiscard]] EventRule& of_topic(std::string_view topic);

  // Returns the record with its event as the payload, which may point into `arena`. A log's JSON line gets its own time.
  [[nodiscard]] RecordView apply(const RecordView& record, TimestampUs stored_at, Arena& arena);

  // The content of the payload, or nothing if the payload is an object or must stay as it is.
  [[nodiscard]] std::optional<Value> bare_content(const RecordView& record, Arena& arena) const;
  // An object whose only field is `content`.
  [[nodiscard]] static Value wrap(const Value& content, Arena& arena);
  // Adds the time and the origin, except for the fields that `object` has in any letter case. A line keeps such an origin under another
  // name. Returns the text of the time if it was added.
  std::string_view complete(Value& object, bool is_line, const RecordView& record, TimestampUs stored_at, Arena& arena);
  // Sets the time field to `time_us` if it still has the text `added`. Returns the text that it then has from this rule.
  [[nodiscard]] std::string_view update_time(Value& object, std::string_view added, std::int64_t time_us, Arena& arena);
  // Cuts the fraction of an RFC 3339 time to `time_digits`.
  [[nodiscard]] std::string shorten_time(std::string time) const;
  // Makes complete() leave this field out.
  void omit(std::string_view field);

  // Whether the record gets a time and an origin if its payload is an object already.
  [[nodiscard]] bool extends(const RecordView& record) const { return extends_unmarked(record) || extends_as_log_line(record); }
  [[nodiscard]] bool extends_unmarked(const RecordView& record) const {
    return extends_objects_ && !record.headers.find(kCompleteEventHeader);
  }
  // Such a record needs no kCompleteEventHeader, because a step that changes it also changes its format to JSON.
  [[nodiscard]] bool extends_as_log_line(const RecordView& record) const;
  [[nodiscard]] bool takes_own_time() const { return takes_own_time_; }
  [[nodiscard]] bool keeps_text() const { return keeps_text_; }
  // Whether the payload is a message even if it looks like JSON.
  [[nodiscard]] bool is_kept_text(const RecordView& record) const;
  [[nodiscard]] bool extends_parsed() const { return extends_parsed_; }
  [[nodiscard]] bool skips_blank_lines() const { return skips_blank_lines_ && !is_for_steps_only_; }
  [[nodiscard]] bool splits_arrays() const { return splits_arrays_; }
  [[nodiscard]] bool splits_arrays_in_any_topic() const;
  [[nodiscard]] bool reads_key() const;
  [[nodiscard]] bool writes(std::string_view field) const;
  // The header from which an origin field comes, which is empty for the key. Nothing for any other field.
  [[nodiscard]] std::optional<std::string_view> origin_header_of(std::string_view field) const;

 private:
  struct OriginField {
    std::string name{};
    std::string header{};  // empty for the record's key
  };

  void read_origin(Options& options);
  [[nodiscard]] bool render_extended(RecordView& record, bool is_line, TimestampUs stored_at, Arena& arena);
  [[nodiscard]] std::string_view print_time(std::int64_t time_us);

  std::vector<EventRule> topic_rules_;
  std::string topic_;  // of an item of topic_rules_
  std::string time_field_;
  std::size_t time_digits_ = 6;
  std::vector<OriginField> origin_;
  bool extends_objects_ = false;
  bool extends_log_lines_ = false;
  bool extends_parsed_ = false;
  bool takes_own_time_ = false;
  bool keeps_text_ = false;
  bool skips_blank_lines_ = false;
  bool splits_arrays_ = false;
  bool is_for_steps_only_ = false;
  std::optional<std::int64_t> printed_us_;  // the records of a batch usually share their time
  std::string printed_time_;
  Arena scratch_;  // of one call of apply()
  std::string json_;
};

// Whether the record is a text with only white space.
[[nodiscard]] bool is_blank_text(const RecordView& record);

}  // namespace sluice::transform
