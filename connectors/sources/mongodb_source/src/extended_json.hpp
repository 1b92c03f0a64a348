// SPDX-License-Identifier: Apache-2.0
// Writes Extended JSON with the same bytes as MongoDB's Java driver, because Kafka partitions and compacts by the bytes of a key.
#pragma once

#include <array>
#include <string>

#include <sluice/binding.hpp>

#include "bson_value.hpp"

namespace sluice::mongodb_source {

// kPlain is kSimplified with `plain_values`. It is compact, and no format of the Java driver.
enum class JsonFormat : std::uint8_t { kRelaxed, kCanonical, kLegacy, kSimplified, kPlain };
constexpr auto enum_names(JsonFormat /*tag*/) {
  return std::to_array<EnumName<JsonFormat>>({{"relaxed", JsonFormat::kRelaxed},
                                              {"canonical", JsonFormat::kCanonical},
                                              {"legacy", JsonFormat::kLegacy},
                                              {"simplified", JsonFormat::kSimplified}});
}

inline constexpr std::int64_t kYear10000Ms = 253'402'300'800'000;

enum class Commas : bool { kSpaced, kBare };

// Sees one value while its document is written.
class ValueObserver {
 public:
  virtual ~ValueObserver() = default;
  // `plain` is the text of a scalar in kPlain, without quotes or escapes. It is empty if the writer has not made that text.
  virtual void observe(const BsonValue& value, std::string_view plain) = 0;
  // Returns the observer of a member of this value, or null.
  [[nodiscard]] virtual ValueObserver* member(std::string_view name) = 0;
};

// A byte that is not UTF-8 becomes U+FFFD. Throws ConnectorError if the BSON is corrupt.
[[nodiscard]] std::string extended_json(const BsonValue& value, JsonFormat format, Commas commas = Commas::kSpaced);
void append_extended_json(const BsonValue& value, JsonFormat format, Commas commas, std::string& out, ValueObserver* observer = nullptr);
// Appends a number, ObjectId, date or binary value as kPlain spells it, without quotes. Returns false for any other value.
[[nodiscard]] bool append_plain_scalar(const bson_value_t& value, std::string& out);

}  // namespace sluice::mongodb_source
