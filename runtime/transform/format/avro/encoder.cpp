// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <charconv>
#include <utility>

#include <sluice/base64.hpp>

#include "runtime/transform/format/avro/avro.hpp"
#include "runtime/transform/format/avro/logical.hpp"
#include "runtime/transform/format/wire.hpp"

namespace sluice::format {
namespace {

// How well a type suits a value. A union tries its branches in this order.
enum class Fit : std::uint8_t { kExact, kConverted, kLastResort, kNone };

Fit string_fit(const AvroType& type, std::string_view text) {
  if (type.kind == AvroKind::kString || (type.kind == AvroKind::kEnum && type.index.contains(text))) return Fit::kExact;
  if (type.logical != AvroLogical::kNone) return Fit::kConverted;
  if (type.kind == AvroKind::kFloat || type.kind == AvroKind::kDouble)
    return text == "NaN" || text == "Infinity" || text == "-Infinity" ? Fit::kConverted : Fit::kNone;
  return type.kind == AvroKind::kBytes || type.kind == AvroKind::kFixed || type.kind == AvroKind::kEnum ? Fit::kLastResort : Fit::kNone;
}

Fit avro_fit(const AvroType& type, const Value& value) {
  const auto one_of = [&](auto... kinds) { return ((type.kind == kinds) || ...) ? Fit::kExact : Fit::kNone; };
  switch (value.kind()) {
    case Kind::kNull:
      return one_of(AvroKind::kNull);
    case Kind::kBool:
      return one_of(AvroKind::kBoolean);
    case Kind::kBytes:
      return one_of(AvroKind::kBytes, AvroKind::kFixed);
    case Kind::kArray:
      return one_of(AvroKind::kArray);
    case Kind::kObject:
      return one_of(AvroKind::kRecord, AvroKind::kMap);
    case Kind::kString:
      return string_fit(type, value.text());
    case Kind::kNumber:
      break;
  }
  if (type.kind == AvroKind::kDouble) return Fit::kConverted;
  if (type.kind == AvroKind::kFloat) return Fit::kLastResort;
  return type.logical == AvroLogical::kDecimal ? Fit::kExact : one_of(AvroKind::kInt, AvroKind::kLong);
}

// A schema writes default bytes as the code points 0 to 255.
std::string default_bytes(std::string_view utf8) {
  std::string bytes;
  for (std::size_t i = 0; i < utf8.size(); ++i) {
    const auto lead = static_cast<unsigned char>(utf8[i]);
    if (lead > 0xC3) throw FormatError("the default has a character above U+00FF");
    bytes += static_cast<char>(lead < 0x80 ? lead : lead << 6 | (utf8[++i] & 0x3F));
  }
  return bytes;
}

class AvroEncoder {
 public:
  struct Place {
    std::size_t depth = 0;
    bool in_default = false;
  };

  AvroEncoder(bool ignore_unknown_fields, std::string& out) : ignore_unknown_fields_(ignore_unknown_fields), out_(out) {}

  void write(const AvroType& type, const Value& value, Place place) {
    if (place.depth > transform::kDepthMax || ++steps_ > kStepsMax || out_.size() > transform::kWorkBytesMax)
      throw FormatError("the record is above the limit for depth or size");
    if (type.kind == AvroKind::kUnion) return write_union(type, value, place);
    if (avro_fit(type, value) == Fit::kNone) throw FormatError(mismatch(type, value));
    ++place.depth;
    switch (type.kind) {
      case AvroKind::kBoolean:
        return out_.push_back(value.is_true() ? '\1' : '\0');
      case AvroKind::kInt:
      case AvroKind::kLong:
        return write_integer(type, value);
      case AvroKind::kFloat:
        return write_real<float>(value.text());
      case AvroKind::kDouble:
        return write_real<double>(value.text());
      case AvroKind::kString:
        return write_sized(value.text());
      case AvroKind::kBytes:
      case AvroKind::kFixed:
        return write_bytes(type, value, place);
      case AvroKind::kEnum:
        if (!type.index.contains(value.text())) throw FormatError(fmt::format("expected one of {}", fmt::join(type.symbols, ", ")));
        return append_zigzag(static_cast<std::int64_t>(type.index.at(value.text())), out_);
      case AvroKind::kRecord:
        return write_record(type, value, place);
      case AvroKind::kArray:
      case AvroKind::kMap:
        return write_block(*type.children.front(), value, place);
      default:
        return;
    }
  }

 private:
  // Nested unions of similar records can backtrack exponentially.
  static constexpr std::size_t kStepsMax = 20'000'000;
  static constexpr std::size_t kStepsPerBacktrack = 200;

  static std::string mismatch(const AvroType& type, const Value& value) {
    return fmt::format("the schema expects {}, but the value is {}", type.name, describe(value.kind()));
  }

  void write_union(const AvroType& type, const Value& value, Place place) {
    const std::size_t start = out_.size();
    std::string first_error;
    // With ignore_unknown_fields several records may fit. The branch that drops the fewest fields wins.
    const std::size_t dropped_before = dropped_fields_;
    std::size_t best_dropped = SIZE_MAX;
    std::string best;
    for (const Fit fit : {Fit::kExact, Fit::kConverted, Fit::kLastResort}) {
      for (std::size_t i = 0; i < type.children.size(); ++i) {
        if (avro_fit(*type.children[i], value) != fit) continue;
        try {
          append_zigzag(static_cast<std::int64_t>(i), out_);
          write(*type.children[i], value, place);
          if (dropped_fields_ == dropped_before) return;
          if (dropped_fields_ < best_dropped) {
            best_dropped = dropped_fields_;
            best = out_.substr(start);
          }
        } catch (const FormatError& e) {
          if (steps_ > kStepsMax) throw;
          steps_ += kStepsPerBacktrack;
          if (first_error.empty()) first_error = e.what();
        }
        out_.resize(start);
        dropped_fields_ = dropped_before;
      }
    }
    if (best.empty()) throw FormatError(first_error.empty() ? mismatch(type, value) : first_error);
    out_ += best;
    dropped_fields_ = best_dropped;
  }

  void write_integer(const AvroType& type, const Value& value) {
    const std::optional<std::int64_t> number = value.is(Kind::kString) ? encode_temporal(type, value.text()) : value.to_int64();
    if (!number || (type.kind == AvroKind::kInt && !std::in_range<std::int32_t>(*number)))
      throw FormatError(fmt::format("the number does not fit the type {}", type.name));
    append_zigzag(*number, out_);
  }

  template <typename T>
  void write_real(std::string_view text) {
    T number = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc()) throw FormatError("the number is out of range");
    out_.append(reinterpret_cast<const char*>(&number), sizeof(T));
  }

  void write_sized(std::string_view bytes) {
    append_zigzag(std::ssize(bytes), out_);
    out_ += bytes;
  }

  void write_bytes(const AvroType& type, const Value& value, Place place) {
    std::optional<std::string> bytes;
    if (value.is(Kind::kBytes)) {
      bytes = value.text();
    } else if (place.in_default && value.is(Kind::kString)) {
      bytes = default_bytes(value.text());
    } else {
      bytes = type.logical == AvroLogical::kDecimal ? encode_decimal(type, value.text()) : base64_decode(value.text());
    }
    if (!bytes) throw FormatError("the schema expects bytes, but the string is not base64");
    if (type.kind == AvroKind::kBytes) return write_sized(*bytes);
    if (std::ssize(*bytes) != type.size) throw FormatError(fmt::format("expected {} bytes, found {}", type.size, bytes->size()));
    out_ += *bytes;
  }

  void write_record(const AvroType& type, const Value& record, Place place) {
    std::vector<const Value*> values(type.fields.size());
    for (const transform::Field& field : record.fields()) {
      const auto found = type.index.find(field.name);
      if (found != type.index.end() && type.fields[found->second].name == field.name) {
        values[found->second] = &field.value;
      } else if (ignore_unknown_fields_) {
        ++dropped_fields_;
      } else {
        throw FormatError(fmt::format("{} has no field \"{:.100}\"; delete it, or set ignore_unknown_fields", type.name, field.name));
      }
    }
    for (std::size_t i = 0; i < values.size(); ++i) {
      const AvroField& field = type.fields[i];
      const Value* const value = values[i] != nullptr ? values[i] : field.fallback;
      try {
        write(*field.type, value != nullptr ? *value : Value(), {place.depth, place.in_default || values[i] == nullptr});
      } catch (const FormatError& e) {
        throw FormatError(fmt::format("field \"{}\": {}", field.name, value != nullptr ? e.what() : "it is missing and has no default"));
      }
    }
  }

  void write_block(const AvroType& element, const Value& value, Place place) {
    if (const std::int64_t count = std::ssize(value.items()) + std::ssize(value.fields()); count > 0) append_zigzag(count, out_);
    for (const Value& item : value.items()) write(element, item, place);
    for (const transform::Field& field : value.fields()) {
      write_sized(field.name);
      write(element, field.value, place);
    }
    append_zigzag(0, out_);
  }

  bool ignore_unknown_fields_;
  std::string& out_;
  std::size_t steps_ = 0;
  std::size_t dropped_fields_ = 0;
};

}  // namespace

void encode_avro(const AvroType& type, const Value& value, bool ignore_unknown_fields, std::string& out) {
  AvroEncoder(ignore_unknown_fields, out).write(type, value, {});
}

std::string encode_avro_default(const AvroField& field) {
  std::string out;
  try {
    AvroEncoder(true, out).write(*field.type, *field.fallback, {.in_default = true});
  } catch (const FormatError& e) {
    throw FormatError(fmt::format("the default of \"{}\" is invalid: {}", field.name, e.what()));
  }
  return out;
}

}  // namespace sluice::format
