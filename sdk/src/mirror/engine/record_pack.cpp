// SPDX-License-Identifier: Apache-2.0
#include "record_pack.hpp"

#include <charconv>
#include <optional>

namespace sluice::mirror {
namespace {

constexpr std::uint32_t kAbsentField = 0xFFFF'FFFF;

void pack_number(std::size_t number, std::string& out) {
  for (unsigned shift = 0; shift < 32; shift += 8) out += static_cast<char>(number >> shift);
}

void pack_field(std::optional<std::string_view> field, std::string& out) {
  pack_number(field ? field->size() : kAbsentField, out);
  out += field.value_or("");
}

// After the end of the input it returns empty values, and `complete` is false.
struct PackReader {
  std::string_view rest;
  bool complete = true;

  std::string_view take(std::size_t size) {
    complete = complete && size <= rest.size();
    const std::string_view taken = complete ? rest.substr(0, size) : std::string_view();
    rest.remove_prefix(taken.size());
    return taken;
  }
  std::uint32_t number() {
    std::uint32_t value = 0;
    unsigned shift = 0;
    for (const char c : take(4)) {
      value |= std::uint32_t{static_cast<unsigned char>(c)} << shift;
      shift += 8;
    }
    return value;
  }
  std::optional<std::string_view> field() {
    const std::uint32_t size = number();
    return size == kAbsentField ? std::nullopt : std::optional(take(size));
  }
};

}  // namespace

void pack_record(const Record& record, std::string& out) {
  pack_field(std::to_string(record.origin_timestamp_us()), out);
  pack_field(std::to_string(record.offset()), out);
  pack_field(record.key(), out);
  pack_field(record.payload(), out);
  pack_number(record.headers().size(), out);
  for (const Header& header : record.headers()) {
    pack_field(header.name(), out);
    pack_field(header.value(), out);
  }
}

bool UnpackedRecord::read(std::string_view& bytes) {
  PackReader in{.rest = bytes};
  const std::string_view time = in.field().value_or("");
  const std::string_view offset = in.field().value_or("");
  const auto key = in.field();
  const auto payload = in.field();
  headers_.clear();
  for (std::uint32_t left = in.number(); left > 0 && in.complete; --left) {
    const std::string_view name = in.field().value_or("");
    headers_.emplace_back(name, in.field().value_or(""));
  }
  if (!in.complete) return false;
  bytes = in.rest;
  abi_ = {};
  abi_.struct_size = sizeof(abi_);
  abi_.format = SLUICE_FORMAT_JSON;
  if (key) abi_.flags |= SLUICE_RECORD_HAS_KEY;
  if (payload) abi_.flags |= SLUICE_RECORD_HAS_PAYLOAD;
  abi_.key = abi_bytes(key.value_or(""));
  abi_.payload = abi_bytes(payload.value_or(""));
  abi_.headers = reinterpret_cast<const sluice_header*>(headers_.data());
  abi_.header_count = static_cast<std::uint32_t>(headers_.size());
  std::from_chars(time.data(), time.data() + time.size(), abi_.origin_timestamp_us);
  std::from_chars(offset.data(), offset.data() + offset.size(), abi_.offset);
  return true;
}

void UnpackedRecord::remove_header(std::string_view name) {
  std::erase_if(headers_, [&](const Header& header) { return header.name() == name; });
  abi_.header_count = static_cast<std::uint32_t>(headers_.size());
}

}  // namespace sluice::mirror
