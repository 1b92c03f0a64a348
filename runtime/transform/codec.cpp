// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/codec.hpp"

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include <sluice/utf8.hpp>

#include "codec/value/json.hpp"

namespace sluice::transform {
namespace {

Result<std::optional<Value>> decode_json(const RecordView& record, Arena& arena) {
  SLUICE_TRY(const Value value, parse_json(as_text(*record.payload), arena));
  return value;
}

class JsonCodec final : public Codec {
 public:
  Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) override {
    if (!is_utf8(as_text(*record.payload))) return fail(Errc::kDecode, "invalid JSON: the text is not UTF-8");
    return decode_json(record, arena);
  }
  Result<FormatLabel> encode(const Value& value, std::string& out) override {
    SLUICE_CHECK(write_json(value, out));
    return FormatLabel{SLUICE_FORMAT_JSON};
  }
};

class RawCodec final : public Codec {
 public:
  Result<std::optional<Value>> decode(const RecordView& record, Arena& /*arena*/) override {
    return Value::bytes(as_text(*record.payload));
  }
  Result<FormatLabel> encode(const Value& value, std::string& out) override {
    if (value.is(Kind::kString) || value.is(Kind::kBytes)) {
      out = value.text();
    } else {
      SLUICE_CHECK(write_json(value, out));
    }
    return FormatLabel{SLUICE_FORMAT_RAW};
  }
};

class TextCodec final : public Codec {
 public:
  Result<std::optional<Value>> decode(const RecordView& record, Arena& /*arena*/) override {
    if (!is_utf8(as_text(*record.payload))) return fail(Errc::kDecode, "the payload is not UTF-8 text; set input_format = \"raw\"");
    return Value::string(as_text(*record.payload));
  }
  Result<FormatLabel> encode(const Value& value, std::string& out) override {
    SLUICE_CHECK(RawCodec().encode(value, out));
    if (!is_utf8(out)) return fail(Errc::kDecode, "the payload is not UTF-8 text; set output_format = \"raw\"");
    return FormatLabel{SLUICE_FORMAT_TEXT};
  }
};

class AutoCodec final : public Codec {
 public:
  Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) override {
    if (record.format == SLUICE_FORMAT_JSON) return decode_json(record, arena);
    const std::string_view text = as_text(*record.payload);
    const std::size_t start = text.find_first_not_of(" \t\r\n\xEF\xBB\xBF");
    if (start != std::string_view::npos && (text[start] == '{' || text[start] == '[')) {
      auto value = decode_json(record, arena);
      if (value || value.error().is(Errc::kLimit)) return value;
    }
    return is_utf8(text) ? Value::string(text) : Value::bytes(text);
  }
  Result<FormatLabel> encode(const Value& value, std::string& out) override {
    if (value.is(Kind::kString)) return TextCodec().encode(value, out);
    return value.is(Kind::kBytes) ? RawCodec().encode(value, out) : JsonCodec().encode(value, out);
  }
};

}  // namespace

std::unique_ptr<Codec> make_builtin_codec(std::string_view type) {
  if (type == "auto") return std::make_unique<AutoCodec>();
  if (type == "json") return std::make_unique<JsonCodec>();
  if (type == "text") return std::make_unique<TextCodec>();
  if (type == "raw") return std::make_unique<RawCodec>();
  return nullptr;
}

}  // namespace sluice::transform
