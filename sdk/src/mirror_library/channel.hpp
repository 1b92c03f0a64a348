// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

#include "sluice_mirror.h"

namespace sluice::mirror {

// Builds a JSON object.
class Members {
 public:
  Members& json(std::string_view name, std::string_view value);
  Members& text(std::string_view name, std::string_view value);
  Members& flag(std::string_view name, bool value) { return json(name, value ? "true" : "false"); }
  Members& number(std::string_view name, std::integral auto value) { return json(name, std::to_string(value)); }
  [[nodiscard]] std::string object() const { return '{' + members_ + '}'; }

 private:
  std::string members_;
};

[[nodiscard]] inline std::string text_member(JsonValue object, std::string_view name) {
  return std::string(object[name].text());
}
[[nodiscard]] std::uint64_t unsigned_value(JsonValue value);
[[nodiscard]] std::string encode_outcome(const Outcome& outcome);

// Sends messages to the library's caller.
class Channel {
 public:
  explicit Channel(sluice_mirror_callback callback) : callback_(callback) {}

  // The result is valid until the next call. Throws the error of the response.
  JsonValue call(std::string_view name, Members arguments = {}, std::string_view data = {});

 private:
  sluice_mirror_callback callback_;
  JsonDocument response_;
};

}  // namespace sluice::mirror
