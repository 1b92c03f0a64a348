// SPDX-License-Identifier: Apache-2.0
// Kafka's routers, header transforms, Filter and predicates.
#include <fmt/format.h>

#include <algorithm>

#include "runtime/modules/connect/smt/date_format.hpp"
#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {
namespace {

Smt make_regex_router(Settings& settings) {
  return [pattern = JavaPattern(settings, "regex", "replacement")](Datum&, Message& message) {
    if (const auto topic = pattern.rewrite(message.topic)) message.topic = message.arena.copy(*topic);
  };
}

std::string with_placeholder(std::string text, std::string_view placeholder, std::string_view value) {
  for (std::size_t at = 0; (at = text.find(placeholder, at)) != std::string::npos; at += value.size())
    text.replace(at, placeholder.size(), value);
  return text;
}

Smt make_timestamp_router(Settings& settings) {
  try {
    return [form = settings.text("topic.format", "${topic}-${timestamp}"),
            pattern = DateFormat(settings.text("timestamp.format", "yyyyMMdd"))](Datum&, Message& message) {
      const std::string named = with_placeholder(std::string(form), "${topic}", message.topic);
      message.topic = message.arena.copy(with_placeholder(named, "${timestamp}", pattern.write(message.timestamp_ms)));
    };
  } catch (const DataError& e) {
    settings.reject("timestamp.format", fmt::format("is invalid: {}", e.what()));
  }
}

Smt make_insert_header(Settings& settings) {
  // Connect parses the literal and prints it again, which can respell these forms.
  static const RE2 kParsed(R"((?is)[\[{"].*|true|false|null|[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?|\d{4}-\d\d-\d\dT.*Z)");
  static const RE2 kUnchanged(R"(true|false|0|-?[1-9]\d*)");
  const std::string_view literal = settings.require("value.literal");
  if (RE2::FullMatch(std::string(literal), kParsed) && !RE2::FullMatch(std::string(literal), kUnchanged))
    settings.reject("value.literal", "must be plain text, an integer, true or false, because Connect rewrites other literals");
  return [name = settings.require("header"), literal](Datum&, Message& message) { message.headers.emplace_back(name, literal); };
}

Smt make_drop_headers(Settings& settings) {
  return [names = settings.require_list("headers")](Datum&, Message& message) {
    std::erase_if(message.headers, [&](const auto& header) { return std::ranges::count(names, header.first) > 0; });
  };
}

Smt make_filter_smt(Settings& /*settings*/) {
  return [](Datum&, Message& message) { message.is_dropped = true; };
}

}  // namespace

SmtClasses record_smts() {
  return {{"DropHeaders", make_drop_headers},
          {"Filter", make_filter_smt},
          {"InsertHeader", make_insert_header},
          {"RegexRouter", make_regex_router},
          {"TimestampRouter", make_timestamp_router}};
}

Predicate read_predicate(Settings& settings) {
  constexpr std::string_view kPackage = "org.apache.kafka.connect.transforms.predicates.";
  std::string_view type = settings.require("type");
  if (type.starts_with(kPackage)) type.remove_prefix(kPackage.size());
  if (type == "RecordIsTombstone") return [](const Message& message) { return is_null(message.value.value); };
  if (type == "TopicNameMatches")
    return [pattern = JavaPattern(settings, "pattern")](const Message& message) { return pattern.matches(message.topic); };
  if (type != "HasHeaderKey") settings.reject("type", "must be TopicNameMatches, HasHeaderKey or RecordIsTombstone");
  return [name = settings.require("name")](const Message& message) {
    return std::ranges::any_of(message.headers, [&](const auto& header) { return header.first == name; });
  };
}

}  // namespace sluice::smt
