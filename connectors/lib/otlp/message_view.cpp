// SPDX-License-Identifier: Apache-2.0
#include "message_view.hpp"

#include <algorithm>

namespace sluice::otlp {

MessageView::MessageView(const Message& type, std::string_view bytes) : type_(type), bytes_(bytes) {
  std::uint32_t chosen = 0;  // of the fields with kOneOf
  for (std::string_view rest = bytes; !rest.empty();) {
    const std::size_t offset = bytes.size() - rest.size();
    const WireField found = read_field(rest);
    const auto field = std::ranges::find(type.fields, found.number, &Field::number);
    if (field == type.fields.end()) {
      unknown_ += bytes.substr(offset, bytes.size() - rest.size() - offset);
      continue;
    }
    if (found.type != wire_type_of(field->kind) && (found.type != WireType::kBytes || !field->is(kRepeated)))
      throw_invalid("the field " + std::string(field->name) + " has the wrong Protobuf wire type");
    if (field->is(kOneOf) && chosen != found.number) {
      slots_.at(chosen) = {};
      chosen = found.number;
    }
    if (Slot& slot = slots_.at(found.number); slot.count++ == 0) slot.offset = static_cast<std::uint32_t>(offset);
  }
}

WireField MessageView::single(const Field& field, std::string& buffer) const {
  const Slot& slot = slots_.at(field.number);
  if (std::string_view rest = bytes_.substr(slot.offset); slot.count == 1) return read_field(rest);
  const bool merges = field.kind == Kind::kMessage && slot.count > 1;
  WireField last;
  if (merges) buffer.clear();
  each_occurrence(field, [&](const WireField& found) {
    last = found;
    if (merges) buffer += found.bytes;
  });
  if (merges) last.bytes = buffer;
  return last;
}

}  // namespace sluice::otlp
