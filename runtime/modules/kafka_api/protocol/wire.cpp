// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/wire.hpp"

namespace sluice::kafka_api {

void Reader::skip_tagged_fields() {
  for (std::uint64_t left = varint(); left > 0 && !failed_; --left) {
    varint();
    take(varint());
  }
}

std::optional<std::size_t> Reader::length(bool is_string) {
  std::uint64_t size = 0;
  if (flexible_) {
    size = varint() - 1;
  } else {
    size = static_cast<std::uint64_t>(std::int64_t{is_string ? get<std::int16_t>() : get<std::int32_t>()});
  }
  if (size == UINT64_MAX) return std::nullopt;
  if (size > rest_.size() || (is_string && size > INT16_MAX)) fail();
  return failed_ ? std::nullopt : std::optional(size);
}

void Writer::length(std::int32_t size, bool is_string) {
  if (!flexible_) return is_string ? (*this)(narrow<std::int16_t>(size)) : (*this)(size);
  std::array<std::byte, 10> encoded{};
  out_.insert(out_.end(), encoded.data(), store_varint(encoded.data(), static_cast<std::uint64_t>(std::int64_t{size} + 1)));
}

void Writer::operator()(const std::string& text) {
  const Bytes bytes = as_bytes(std::string_view(text).substr(0, INT16_MAX));
  length(narrow<std::int32_t>(bytes.size()), true);
  ByteWriter(out_).put_bytes(bytes);
}

void Writer::operator()(Bytes bytes) {
  length(narrow<std::int32_t>(bytes.size()), false);
  ByteWriter(out_).put_bytes(bytes);
}

std::optional<RequestHeader> decode_request_header(Bytes frame) {
  Reader reader(frame);
  RequestHeader header{
      .key = reader.get<std::int16_t>(), .version = reader.get<std::int16_t>(), .correlation_id = reader.get<std::int32_t>()};
  std::optional<std::string> client_id;
  reader(client_id);
  if (reader.failed()) return std::nullopt;
  header.client_id = std::move(client_id).value_or("");
  header.rest = reader.rest();
  return header;
}

}  // namespace sluice::kafka_api
