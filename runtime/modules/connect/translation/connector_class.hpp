// SPDX-License-Identifier: Apache-2.0
// What the translation of one Kafka Connect connector class reads and writes.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include "runtime/modules/connect/translation/keys.hpp"

namespace sluice::connect {

enum class ConverterKind : std::uint8_t { kJson, kString, kBytes, kAvro };

// The encoding of keys or values in the topic, after the worker's defaults.
struct Converter {
  ConverterKind kind = ConverterKind::kJson;
  bool has_schema = true;       // Avro, or JSON with schemas.enable
  boost::json::value format{};  // as a value of input_format or output_format
  bool replaces_nulls = false;  // writes a field's default in place of null
};

// Formats for Job::key_format and Job::value_format.
[[nodiscard]] boost::json::value json_converter(bool schemas_enable);
inline constexpr const char* kStringConverter = "StringConverter";
inline constexpr const char* kByteArrayConverter = "ByteArrayConverter";

// Every string in a job is plain text. translate() escapes `${` afterwards, so a class must not.
struct Job {
  // Set before the class runs.
  Keys& keys;
  const Properties& worker;
  std::string name{};  // Connect's
  std::string key{};   // Sluice's
  Converter key_converter{};
  Converter value_converter{};
  boost::json::array transforms{};    // Connect's SMTs as [[transforms]] entries; a class may add its own
  std::vector<std::string> topics{};  // sinks: the Kafka names in `topics`
  std::string topics_regex{};         // sinks: `topics.regex` in Java's syntax, if `topics` is empty
  std::int64_t tasks_max = 1;
  bool tolerates_errors = false;  // errors.tolerance = all
  bool chooses_defaults = true;   // where versions of the original differ; see Purpose
  Properties implied{};           // the keys that state those choices

  // Set by the class.
  std::string plugin{};
  boost::json::object plugin_config{};
  // The [[streams]] entries; see stream_entry(). A sink's are already there. A source's get the options of topic.creation.* afterwards.
  boost::json::array streams{};
  // The format that a source's plugin emits, or that a sink's plugin needs: a converter, or for a sink's value one of Sluice's formats.
  // Null means that the source emits none, or that the sink does not read it. Records pass unconverted if both formats equal their
  // converter's `format` or are null, and `transforms` is empty.
  boost::json::value key_format{};
  boost::json::value value_format{};
  // Further top-level settings, such as `batching`. They are merged into the shared ones, and take precedence.
  boost::json::object settings{};
  std::vector<std::string> warnings{};
};

struct ConnectorClass {
  // The full Java name first, then other full names. Connect's aliases, such as FileStreamSink, follow from these.
  std::vector<std::string_view> names{};
  bool is_source = false;
  // It must refuse by name each key that changes records, their destination or security. A key that it leaves unused gets a warning.
  void (*translate)(Job&) = nullptr;
  std::vector<std::string_view> listed_keys{};  // for the REST API, beside the keys of every class
};

// Returns {stream, topic} for a Kafka topic name. Refuses `key` and returns an empty table if the name is invalid.
[[nodiscard]] boost::json::object stream_entry(Keys& keys, std::string_view key, std::string_view kafka_name);

// Returns a Java regular expression in RE2's syntax. Refuses `key` and returns nothing if RE2 cannot read it in the same way.
std::optional<std::string> re2_pattern(Keys& keys, std::string_view key, std::string_view java_pattern);

// Returns the table at `name`, and creates it if it is missing. Adding to `parent` invalidates the reference.
boost::json::object& subtable(boost::json::object& parent, std::string_view name);

// Appends NAME='VALUE' to a libpq connection string. Take the value with Keys::take() or Keys::take_embedded().
void add_libpq_option(std::string& connection, std::string_view name, std::string_view value);

// Formats a duration setting, such as "1500ms".
[[nodiscard]] std::string milliseconds_text(std::int64_t milliseconds);

}  // namespace sluice::connect
