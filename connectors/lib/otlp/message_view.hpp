// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "schema.hpp"

namespace sluice::otlp {

// The fields of one encoded message, by Protobuf's rules: the last value of a field wins, repeats of a message merge, and a list of numbers
// may be packed. The bytes must outlive it. Everything throws RecordError for malformed bytes.
class MessageView {
 public:
  MessageView(const Message& type, std::string_view bytes);

  [[nodiscard]] const Message& type() const { return type_; }
  [[nodiscard]] bool has(const Field& field) const { return slots_.at(field.number).count > 0; }
  // The encoded fields that the type lacks.
  [[nodiscard]] const std::string& unknown() const { return unknown_; }

  // The value of a field that is not repeated; zero or empty if it is absent. The result may point into `buffer`.
  [[nodiscard]] WireField single(const Field& field, std::string& buffer) const;

  // Calls `visit` with the WireField of each value that the field has.
  template <typename Visit>
  void each(const Field& field, const Visit& visit) const {
    if (!field.is(kRepeated)) {
      std::string buffer;
      if (has(field)) visit(single(field, buffer));
      return;
    }
    const WireType type = wire_type_of(field.kind);
    each_occurrence(field, [&](const WireField& found) {
      if (found.type == type) return visit(found);
      for (std::string_view packed = found.bytes; !packed.empty();) visit(WireField{found.number, type, read_scalar(type, packed)});
    });
  }

 private:
  struct Slot {
    std::uint32_t count = 0;
    std::uint32_t offset = 0;  // of the first occurrence
  };

  template <typename Visit>
  void each_occurrence(const Field& field, const Visit& visit) const {
    const Slot& slot = slots_.at(field.number);
    std::string_view rest = bytes_.substr(slot.offset);
    for (std::uint32_t seen = 0; seen < slot.count;) {
      const WireField found = read_field(rest);
      if (found.number != field.number) continue;
      ++seen;
      visit(found);
    }
  }

  const Message& type_;
  std::string_view bytes_;
  std::array<Slot, kFieldNumberMax + 1> slots_{};
  std::string unknown_;
};

}  // namespace sluice::otlp
