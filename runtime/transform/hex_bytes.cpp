// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/hex_bytes.hpp"

namespace sluice::transform {
namespace {

class HexBytesCodec final : public Codec {
 public:
  explicit HexBytesCodec(std::unique_ptr<Codec> json) : json_(std::move(json)) {}

  Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) override { return json_->decode(record, arena); }
  Result<FormatLabel> encode(const Value& value, std::string& out) override {
    scratch_.reset();
    Value copy = value.clone(scratch_);
    convert(copy);
    return json_->encode(copy, out);
  }

 private:
  void convert(Value& value) {
    for (Value& item : value.items()) convert(item);
    for (Field& field : value.fields()) convert(field.value);
    if (!value.is(Kind::kBytes)) return;
    // A sink must still recognize the placeholder for an unchanged TOAST value.
    if (value.text() == "__debezium_unavailable_value") {
      value = Value::string(value.text());
      return;
    }
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::string hex = "\\x";
    for (const char byte : value.text()) {
      hex += kDigits[static_cast<unsigned char>(byte) >> 4U];
      hex += kDigits[static_cast<unsigned char>(byte) & 15U];
    }
    value = Value::string(scratch_.copy(hex));
  }

  std::unique_ptr<Codec> json_;
  Arena scratch_;
};

}  // namespace

std::unique_ptr<Codec> with_bytes_setting(std::unique_ptr<Codec> json, Options& options) {
  static const Keys kJsonOutputKeys{choice_key("bytes", {"base64", "hex"})};
  options.declare(kJsonOutputKeys);
  if (options.text("bytes") != "hex") return json;
  return std::make_unique<HexBytesCodec>(std::move(json));
}

}  // namespace sluice::transform
