// SPDX-License-Identifier: Apache-2.0
#include "binary_rows.hpp"

#include <utility>

#include <sluice/blocks/typed.hpp>
#include <sluice/change/postgres_oids.hpp>
#include <sluice/outcome.hpp>

namespace sluice::postgres {
namespace {

[[noreturn]] void throw_malformed_binary_row() {
  throw ConnectorError("postgres.snapshot", "the server sent a malformed binary COPY row");
}

std::string_view take_copy_bytes(std::string_view& rest, std::size_t size) {
  if (size > rest.size()) throw_malformed_binary_row();
  const std::string_view taken(rest.data(), size);
  rest.remove_prefix(size);
  return taken;
}

template <typename Number>
Number take_copy_number(std::string_view& rest) {
  return blocks::read_big_endian<Number>(take_copy_bytes(rest, sizeof(Number)).data());
}

// The signature, 16 flags that would change the format, 16 that would not, and an extension.
void skip_copy_header(std::string_view& rest) {
  constexpr std::string_view kStart("PGCOPY\n\377\r\n\0\0\0", 13);
  if (!take_copy_bytes(rest, kStart.size() + 2).starts_with(kStart)) throw_malformed_binary_row();
  take_copy_bytes(rest, take_copy_number<std::uint32_t>(rest));
}

}  // namespace

bool BinaryRows::is_sent_as_text(std::uint32_t type) {
  return type == oid::kText || type == oid::kVarchar || type == oid::kBpchar || type == oid::kJson || type == oid::kJsonb;
}

BinaryRows::BinaryRows(const std::vector<std::uint32_t>& types) {
  fields_.reserve(types.size());
  for (const std::uint32_t type : types) fields_.push_back({.encoding = blocks::encoding_of(type), .is_jsonb = type == oid::kJsonb});
}

inline void BinaryRows::Field::decode(std::string_view bytes, cdc::Cell& cell) {
  if (encoding == blocks::Encoding::kText) {
    if (is_jsonb && take_copy_bytes(bytes, 1) != "\1") throw_malformed_binary_row();  // the format's version
    cell = {.kind = cdc::Cell::Kind::kText, .text = bytes};
  } else if ((!bytes.empty() && bytes.size() == blocks::fixed_size(encoding)) || blocks::is_typed_cell(encoding, bytes)) {
    cell = {.kind = cdc::Cell::Kind::kTyped, .text = bytes, .encoding = encoding};
  } else {
    if (blocks::expansion_bound(encoding, bytes) == 0) throw_malformed_binary_row();
    cell = {.kind = cdc::Cell::Kind::kText, .text = blocks::postgres_text(encoding, bytes, printed)};
  }
}

bool BinaryRows::decode(std::string_view message, cdc::Tuple& row) {
  if (std::exchange(expects_header_, false)) skip_copy_header(message);
  if (message.empty() || message == "\377\377") return false;
  if (take_copy_number<std::uint16_t>(message) != fields_.size()) throw_malformed_binary_row();
  row.resize(fields_.size());
  cdc::Cell* cell = row.data();
  for (Field& field : fields_) {
    if (const auto size = take_copy_number<std::uint32_t>(message); size == UINT32_MAX) {
      *cell = {};
    } else {
      field.decode(take_copy_bytes(message, size), *cell);
    }
    ++cell;
  }
  if (!message.empty()) throw_malformed_binary_row();
  return true;
}

}  // namespace sluice::postgres
