// SPDX-License-Identifier: Apache-2.0
#include "codec/value/schema.hpp"

#include <fmt/format.h>

#include <cmath>
#include <fstream>

#include <sluice/line_decoder.hpp>
#include <sluice/utf8.hpp>

#include "codec/value/json.hpp"

namespace sluice::format {

std::string read_schema_file(const std::filesystem::path& file) {
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(file, error);
  if (error) throw FormatError("cannot read the file: " + error.message());
  if (size > kSchemaBytesMax) throw FormatError("the file is larger than the limit of 16 MiB");
  std::string bytes(size, '\0');
  if (!std::ifstream(file, std::ios::binary).read(bytes.data(), static_cast<std::streamsize>(size))) {
    throw FormatError("cannot read the file; check its permissions");
  }
  return bytes;
}

std::string read_schema_text(const std::filesystem::path& file) {
  try {
    return decode_text(read_schema_file(file));
  } catch (const TextError& e) {
    throw FormatError(e.what());
  }
}

Value from_json(std::string_view text, Arena& arena) {
  const Result<Value> value = transform::parse_json(arena.copy(text), arena);
  if (!value) throw FormatError(value.error().message());
  return *value;
}

std::string to_json(const Value& value) {
  std::string text;
  if (const Result<void> written = transform::write_json(value, text); !written) throw FormatError(written.error().message());
  return text;
}

Value checked_string(std::string_view text) {
  if (!is_utf8(text)) throw FormatError("a string is not valid UTF-8");
  return Value::string(text);
}

void check_limits(std::size_t depth, const Arena& arena) {
  if (depth >= transform::kDepthMax) throw FormatError("the record is nested deeper than the limit of 128 levels");
  if (arena.over_limit()) throw FormatError("the decoded record is larger than the limit of 256 MiB");
}

Value member(const Value& object, std::string_view name) {
  const Value* const found = object.find(name);
  return found != nullptr ? *found : Value();
}

Value float_value(Arena& arena, float number) {
  return std::isfinite(number) ? Value::number(arena.copy(fmt::format("{}", number))) : Value::real(arena, static_cast<double>(number));
}

}  // namespace sluice::format
