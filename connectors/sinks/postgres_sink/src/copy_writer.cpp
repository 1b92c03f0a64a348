// SPDX-License-Identifier: Apache-2.0
#include "copy_writer.hpp"

#include <algorithm>
#include <utility>

#include <sluice/change/postgres_oids.hpp>

namespace sluice::postgres {
namespace {

// The signature, the flags and the size of an extension.
constexpr std::string_view kBinaryCopyHeader("PGCOPY\n\377\r\n\0\0\0\0\0\0\0\0\0", 19);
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

}  // namespace

void CopyWriter::write(const Statement& statement, const Tuple& row) {
  if (format_ == Format::kNone) {
    data_ = kBinaryCopyHeader;
    begin(statement, load_types(statement) && append_binary_row(row) ? Format::kBinary : Format::kText);
  } else if (format_ == Format::kBinary && !append_binary_row(row)) {
    finish();
    begin(statement, Format::kText);
  }
  if (format_ == Format::kText) append_text_row(row);
  if (data_.size() >= kCopyChunkBytes) send();
}

void CopyWriter::begin(const Statement& statement, Format format) {
  if (format == Format::kText) data_.clear();
  sql_.query(statement.copy_sql() + (format == Format::kBinary ? " (FORMAT binary)" : ""));
  format_ = format;
}

void CopyWriter::finish() {
  const Format format = std::exchange(format_, Format::kNone);
  if (format == Format::kNone) return;
  if (format == Format::kBinary) append_big_endian(-1, 2, data_);
  send();
  sql_.require(PQputCopyEnd(sql_.get(), nullptr) == 1);
  sql_.finish();
}

// Binary data names no types, so a cached definition would store wrong values after an ALTER TABLE. Parsing the INSERT gives the current
// types, and locks the table until the transaction ends.
bool CopyWriter::load_types(const Statement& statement) {
  if (PQtransactionStatus(sql_.get()) != PQTRANS_INTRANS) return false;
  sql_.require(PQsendPrepare(sql_.get(), "", statement.sql().c_str(), 0, nullptr) == 1);
  sql_.finish();
  sql_.require(PQsendDescribePrepared(sql_.get(), "") == 1);
  const Rows description = sql_.finish();
  types_.clear();
  for (int i = 0; i < PQnparams(description.get()); ++i) types_.push_back(binary_type(PQparamtype(description.get(), i)));
  return std::ranges::count(types_, 0U, &BinaryType::base) == 0;
}

BinaryType CopyWriter::binary_type(Oid type) {
  if (const auto known = known_types_.find(type); known != known_types_.end()) return known->second;
  const Rows facts =
      sql_.query("SELECT typtype, typbasetype, typoutput::text = 'array_out', typelem FROM pg_type WHERE oid = $1", {std::to_string(type)});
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

bool CopyWriter::append_binary_row(const Tuple& row) {
  const std::size_t start = data_.size();
  append_big_endian(std::ssize(row), 2, data_);
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (row[i].kind != Cell::Kind::kText) {
      append_big_endian(-1, 4, data_);
    } else if (!append_binary_value(types_.at(i), row[i].text, data_)) {
      data_.resize(start);
      return false;
    }
  }
  return true;
}

void CopyWriter::append_text_row(const Tuple& row) {
  for (const Cell& cell : row) {
    if (cell.kind != Cell::Kind::kText) {
      data_ += "\\N";
    } else if (may_need_copy_escapes(cell.text)) {
      append_copy_escaped(cell.text, data_);
    } else {
      data_ += cell.text;
    }
    data_ += '\t';
  }
  data_.back() = '\n';
}

void CopyWriter::send() {
  sql_.require(PQputCopyData(sql_.get(), data_.data(), static_cast<int>(data_.size())) == 1);
  data_.clear();
  sql_.flush();
}

}  // namespace sluice::postgres
