// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/abi/kafka_topic.h>
#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

namespace sluice {

inline constexpr std::string_view kKafkaTopicHeader = SLUICE_KAFKA_TOPIC_HEADER;

// The name under which Kafka clients see a topic: "shop.orders" for shop/orders, and "orders" for kafka/orders.
[[nodiscard]] std::string kafka_name(std::string_view stream, std::string_view topic);
// The Kafka name of the record's topic after the connector's routers, which may put any character into it.
[[nodiscard]] std::string kafka_topic_of(const Batch& batch, const Record& record);

// A table's name that needs no quotes: "film" for public.film, and "sales_order_lines" for sales."order-lines".
[[nodiscard]] std::string plain_name(std::string_view schema, std::string_view table);

// Builds a key, subject or index name for each record from a pattern such as "orders.{field.region}". The placeholders are listed in
// docs/reference/connector-settings.md. One thread at a time.
class NameTemplate {
 public:
  // What one setting accepts, and how it writes values. The text of `placeholders` is needed only during construction.
  struct Dialect {
    // The accepted placeholders, as the error for any other lists them. {topic} also admits {kafka_topic} and {plain_name}.
    std::string_view placeholders =
        "{stream}, {topic}, {partition}, {key}, {header.NAME}, {field.PATH}, {date}, {year}, {month}, {day}, {hour} or {minute}";
    std::string (*escape)(std::string_view value) = nullptr;  // applied to each stream, topic, key, header and field
    bool doubled_braces = true;                               // if false, "{" always opens a placeholder and any other "}" is literal
    bool pad_year = false;                                    // to four digits
    bool literal_braces = false;  // braces that are no placeholder are text, for a setting that was not a template in an earlier release
  };
  struct Input {
    Batch::Location location{};
    std::time_t time = 0;
    const Record* record = nullptr;  // required if uses_content(); without it, {kafka_topic} is not routed
    std::string_view plain_name{};   // if empty, {plain_name} follows from the topic
  };

  // Both throw ConfigError at the JSON pointer `pointer`.
  NameTemplate(const std::string& pointer, std::string_view pattern) : NameTemplate(pointer, pattern, Dialect{}) {}
  NameTemplate(const std::string& pointer, std::string_view pattern, const Dialect& dialect);

  // Throws ConfigError if `value`, of a setting that is not a template, contains a placeholder.
  static void refuse(const std::string& pointer, std::string_view value);

  // Replaces `out` with the record's name. Throws RecordError if a key, header or field is missing, is empty or contains a byte of
  // `forbidden`.
  void render(const Batch& batch, const Record& record, std::string& out, std::string_view forbidden = {});
  // The same for a location and time of the caller's choice.
  void render(const Input& input, std::string& out, std::string_view forbidden = {});

  [[nodiscard]] bool is_constant() const;
  // True if the name depends on a key, header or field, so that a bad name can be one record's fault.
  [[nodiscard]] bool uses_content() const;
  [[nodiscard]] bool uses_kafka_topic() const;
  // The name with "x" for every placeholder, to validate the literal text.
  [[nodiscard]] std::string example() const;

 private:
  enum class Kind : std::uint8_t { kLiteral, kStream, kTopic, kKafkaTopic, kPlainName, kPartition, kTime, kKey, kHeader, kField };
  struct Part {
    Kind kind;
    std::string text;        // the literal, or the placeholder without braces
    std::string argument{};  // a header name, field path or strftime format
  };

  [[nodiscard]] static std::optional<Part> parse_placeholder(const std::string& name, const Dialect& dialect);
  void append_literal(char c);

  std::vector<Part> parts_;
  std::string (*escape_)(std::string_view value);
  std::unique_ptr<JsonDocument> document_;  // null unless a placeholder reads the payload
};

}  // namespace sluice
