// SPDX-License-Identifier: Apache-2.0
#include "copy_writer.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <sluice/blocks/typed.hpp>
#include <sluice/change/postgres_oids.hpp>

namespace sluice::postgres {
namespace {

// The signature, the flags and the size of an extension.
constexpr std::string_view kBinaryCopyHeader("PGCOPY\n\377\r\n\0\0\0\0\0\0\0\0\0", 19);
constexpr std::string_view kBinaryCopyTrailer = "\377\377";
constexpr const char* kBinaryTypeFacts = "SELECT typtype, typbasetype, typoutput::text = 'array_out', typelem FROM pg_type WHERE oid = $1";
constexpr std::size_t kCopyChunkBytes = 65'536;

// The loop has no branch, so that the compiler can vectorize it.
bool may_need_copy_escapes(std::string_view text) {
  std::uint8_t found = 0;
  for (const char c : text)
    found |= static_cast<std::uint8_t>(static_cast<int>(c == '\\') | static_cast<int>(static_cast<unsigned char>(c) < ' '));
  return found != 0;
}

void append_copy_escaped(std::string_view text, std::string& out) {
  constexpr std::string_view kSpecial = "\\\t\n\r";
  constexpr std::string_view kEscapes = "\\tnr";
  std::size_t start = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c != '\\' && c != '\t' && c != '\n' && c != '\r') continue;
    out.append(text.substr(start, i - start)).append(1, '\\').push_back(kEscapes[kSpecial.find(c)]);
    start = i + 1;
  }
  out += text.substr(start);
}

std::optional<blocks::Encoding> verbatim_encoding(BinaryType type) {
  const blocks::Encoding encoding = blocks::encoding_of(type.base);
  const bool is_text = type.base == oid::kText || type.base == oid::kVarchar || type.base == oid::kBpchar;
  return type.element == 0 && (is_text || encoding != blocks::Encoding::kText) ? std::optional(encoding) : std::nullopt;
}

bool is_sent_as_null(const Cell& cell) {
  return cell.kind != Cell::Kind::kText && cell.kind != Cell::Kind::kTyped;
}

}  // namespace

std::optional<std::string_view> sent_text(const Cell& cell, std::string& buffer) {
  if (is_sent_as_null(cell)) return std::nullopt;
  return cell.kind == Cell::Kind::kTyped ? blocks::text_cell(cell.encoding, cell.text, buffer).text : cell.text;
}

void CopyWriter::write(const Statement& statement, const Tuple& row) {
  if (format_ == Format::kNone) {
    data_.clear();
    begin(statement, load_types(statement) && append_binary_row(row) ? Format::kBinary : Format::kText);
  } else if (format_ == Format::kBinary && !append_binary_row(row)) {
    finish();
    begin(statement, Format::kText);
  }
  if (format_ == Format::kText) append_text_row(row);
  if (data_.size() >= kCopyChunkBytes) send();
}

void CopyWriter::begin(const Statement& statement, Format format) {
  const bool is_binary = format == Format::kBinary;
  connections_.begin(statement.copy_sql() + (is_binary ? " (FORMAT binary)" : ""), is_binary ? kBinaryCopyHeader : "");
  format_ = format;
}

void CopyWriter::finish() {
  const Format format = std::exchange(format_, Format::kNone);
  if (format == Format::kNone) return;
  send();
  connections_.finish(format == Format::kBinary ? kBinaryCopyTrailer : "");
}

// Binary data names no types, so a cached definition would store wrong values after an ALTER TABLE. Parsing the INSERT gives the current
// types, and locks the table until the transaction ends.
bool CopyWriter::load_types(const Statement& statement) {
  if (!sql_.in_transaction()) return false;
  const auto description = std::make_shared<Rows>();
  sql_.enqueue_call([&](PGconn* raw) { return PQsendPrepare(raw, "", statement.sql().c_str(), 0, nullptr); });
  sql_.enqueue_call([](PGconn* raw) { return PQsendDescribePrepared(raw, ""); }, [description](const Rows& rows) { *description = rows; });
  connections_.expect(statement.parameters().size());
  sql_.settle();
  const int count = PQnparams(description->get());
  for (int i = 0; i < count; ++i) {
    if (const Oid type = PQparamtype(description->get(), i); !known_types_.contains(type))
      sql_.expect(kBinaryTypeFacts, {std::to_string(type)});
  }
  types_.clear();
  for (int i = 0; i < count; ++i) types_.push_back(binary_type(PQparamtype(description->get(), i)));
  verbatim_.resize(types_.size());
  std::ranges::transform(types_, verbatim_.begin(), verbatim_encoding);
  return std::ranges::count(types_, 0U, &BinaryType::base) == 0;
}

BinaryType CopyWriter::binary_type(Oid type) {
  if (const auto known = known_types_.find(type); known != known_types_.end()) return known->second;
  const Rows facts = sql_.read(kBinaryTypeFacts, {std::to_string(type)});
  if (facts.empty()) return {};
  BinaryType found;
  if (facts.view(0, 0) == "d") {
    found = binary_type(static_cast<Oid>(facts.number(0, 1)));
  } else if (facts.flag(0, 2)) {
    const auto element = static_cast<Oid>(facts.number(0, 3));
    if (const BinaryType scalar = binary_type(element); scalar.element == 0) found = {.base = scalar.base, .element = element};
  } else if (facts.view(0, 0) == "e") {
    found.base = oid::kText;
  } else if (type_of_postgres(type, -1).kind != TypeKind::kOther) {
    found.base = type;
  }
  return known_types_[type] = found;
}

inline std::size_t CopyWriter::append_verbatim(const Tuple& row, std::size_t first) {
  std::size_t end = first;
  std::size_t bytes = 0;
  for (; end < row.size(); ++end) {
    const Cell& cell = row[end];
    if (is_sent_as_null(cell)) continue;
    if (verbatim_.at(end) != (cell.kind == Cell::Kind::kTyped ? cell.encoding : blocks::Encoding::kText)) break;
    bytes += cell.text.size();
  }
  if (end == first) return end;
  bytes += (end - first) * sizeof(std::uint32_t);
  data_.append(bytes, '\0');
  char* to = data_.data() + data_.size() - bytes;
  for (const Cell& cell : std::span(row).subspan(first, end - first)) {
    const bool is_null = is_sent_as_null(cell);
    const std::uint32_t size = is_null ? UINT32_MAX : __builtin_bswap32(static_cast<std::uint32_t>(cell.text.size()));
    std::memcpy(to, &size, sizeof size);
    to += sizeof size;
    if (!is_null) to += cell.text.copy(to, cell.text.size());
  }
  return end;
}

bool CopyWriter::append_binary_row(const Tuple& row) {
  const std::size_t start = data_.size();
  append_big_endian(std::ssize(row), 2, data_);
  for (std::size_t i = append_verbatim(row, 0); i < row.size(); i = append_verbatim(row, i + 1)) {
    if (!append_binary_value(types_[i], *sent_text(row[i], printed_), data_)) {
      data_.resize(start);
      return false;
    }
  }
  return true;
}

void CopyWriter::append_text_row(const Tuple& row) {
  for (const Cell& cell : row) {
    const std::optional<std::string_view> text = sent_text(cell, printed_);
    if (!text) {
      data_ += "\\N";
    } else if (may_need_copy_escapes(*text)) {
      append_copy_escaped(*text, data_);
    } else {
      data_ += *text;
    }
    data_ += '\t';
  }
  data_.back() = '\n';
}

void CopyWriter::send() {
  connections_.send(data_);
  data_.clear();
}

}  // namespace sluice::postgres
