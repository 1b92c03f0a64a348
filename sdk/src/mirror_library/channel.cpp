// SPDX-License-Identifier: Apache-2.0
#include "channel.hpp"

#include <charconv>

#include <sluice/record.hpp>

namespace sluice::mirror {
namespace {

// The engine tells errors apart by their C++ types.
[[noreturn]] void throw_remote_error(JsonValue error) {
  const auto kind = static_cast<OutcomeClass>(unsigned_value(error["class"]));
  const bool of_record = error["of_record"].as_bool().value_or(false);
  const std::string code = text_member(error, "code");
  const std::string text = text_member(error, "text");
  const ErrorDetail detail{.hint = text_member(error, "hint")};
  switch (kind) {
    case OutcomeClass::kPermanent:
      throw RecordError(code, text, detail);
    case OutcomeClass::kTransient:
      if (of_record) throw TransientError(code, text, detail);
      throw ConnectorError(code, text, detail);
    case OutcomeClass::kAmbiguous:
      throw AmbiguousError(code, text, detail);
    case OutcomeClass::kInvalidConfig:
      throw ConfigError(text_member(error, "pointer"), text, detail.hint);
    case OutcomeClass::kCancelled:
      throw CancelledError();
    case OutcomeClass::kFatal:
      break;
  }
  throw FatalError(code, text, detail);
}

}  // namespace

Members& Members::json(std::string_view name, std::string_view value) {
  members_.append(members_.empty() ? "\"" : ",\"").append(name).append("\":").append(value);
  return *this;
}

Members& Members::text(std::string_view name, std::string_view value) {
  append_json_string(value, json(name, "").members_);
  return *this;
}

std::uint64_t unsigned_value(JsonValue value) {
  const std::string_view digits = value.text();
  std::uint64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number;
}

std::string encode_outcome(const Outcome& outcome) {
  return Members()
      .number("class", static_cast<int>(outcome.outcome_class))
      .flag("of_record", outcome.scope == OutcomeScope::kRecord)
      .text("code", outcome.code)
      .text("text", outcome.text)
      .text("hint", outcome.hint)
      .text("pointer", outcome.pointer)
      .object();
}

JsonValue Channel::call(std::string_view name, Members arguments, std::string_view data) {
  const std::string text = arguments.text("call", name).object();
  const sluice_text message = abi_text(text);
  const sluice_text bytes = abi_text(data);
  sluice_text response{};
  callback_(&message, &bytes, &response);
  if (response.len == 0) throw FatalError("plugin.exception", "the mirror's callback gave no response to " + std::string(name));
  const JsonValue root = response_.parse(view(response));
  if (root["error"].exists()) throw_remote_error(root["error"]);
  return root["result"];
}

}  // namespace sluice::mirror
