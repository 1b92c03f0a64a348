// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/wire.hpp"

#include <utility>

#include "core/base/error_codes.hpp"
#include "core/bus/errc.hpp"
#include "core/entry/errc.hpp"
#include "core/log/errc.hpp"
#include "core/metadata/errc.hpp"
#include "core/node/errc.hpp"
#include "core/partition/errc.hpp"
#include "core/storage/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::uint64_t kFreeBytesUnknown = ~std::uint64_t{0};

// Yields zeros past the end of the frame. finish() reports that.
class FieldReader : public ByteReader {
 public:
  using ByteReader::ByteReader;

  std::uint8_t u8() { return get<std::uint8_t>().value_or(0); }
  std::uint32_t u32() { return get<std::uint32_t>().value_or(0); }
  std::uint64_t u64() { return get<std::uint64_t>().value_or(0); }
  metadata::FeatureLevel level() { return metadata::FeatureLevel{get<std::uint16_t>().value_or(0)}; }
  bool flag() { return u8() != 0; }
  std::string text() { return std::string(as_text(get_sized().value_or(Bytes{}))); }

  // Trailing bytes are allowed, so that a later release can add fields.
  template <typename T>
  Result<T> finish(T value) const {
    if (failed()) return fail(bus::Errc::kBadMessage, "a frame from a peer is truncated");
    return value;
  }
};

void put_flag(ByteWriter& writer, bool flag) {
  writer.put<std::uint8_t>(flag ? 1 : 0);
}

template <ErrorEnum E, ErrorEnum... Others>
Error error_named(const std::string& name, const std::string& message) {
  for (std::size_t code = 0; code < count_codes<E>(); ++code) {
    if (error_info(static_cast<E>(code)).name == name) return {static_cast<E>(code), message};
  }
  if constexpr (sizeof...(Others) > 0) {
    return error_named<Others...>(name, message);
  } else {
    return Error(sluice::Errc::kInternal, message).with("code", name);
  }
}

}  // namespace

bus::SharedBytes share(ByteVector bytes) {
  const auto owner = std::make_shared<const ByteVector>(std::move(bytes));
  return {*owner, owner};
}

ByteVector encode_frame(const Heartbeat& heartbeat) {
  ByteVector out;
  ByteWriter writer(out);
  writer.put(heartbeat.wall.value());
  for (const bool flag : {heartbeat.has_space, heartbeat.draining, heartbeat.caught_up}) put_flag(writer, flag);
  writer.put(heartbeat.hears);
  writer.put(std::to_underlying(heartbeat.levels.supported));
  writer.put(std::to_underlying(heartbeat.levels.required));
  writer.put(heartbeat.free_bytes.value_or(kFreeBytesUnknown));
  writer.put(heartbeat.slowdown);
  put_flag(writer, heartbeat.in_sync);
  writer.put(heartbeat.replicas);
  return out;
}

Result<Heartbeat> decode_heartbeat(Bytes frame) {
  FieldReader in(frame);
  Heartbeat out{TimestampUs(static_cast<std::int64_t>(in.u64())), in.flag(), in.flag(), in.flag(), in.u8()};
  if (!in.finished()) out.levels = {in.level(), in.level()};
  if (!in.finished()) out.free_bytes = in.u64();
  if (out.free_bytes == kFreeBytesUnknown) out.free_bytes.reset();
  if (!in.finished()) {
    out.slowdown = in.u8();
    out.in_sync = in.flag();
    out.replicas = in.u32();
  }
  return in.finish(out);
}

ByteVector encode_frame(const GroupMark& mark) {
  ByteVector out;
  ByteWriter writer(out);
  writer.put(mark.group.value());
  writer.put(mark.view.value());
  writer.put(mark.commit.value());
  return out;
}

Result<GroupMark> decode_mark(Bytes frame) {
  FieldReader in(frame);
  return in.finish(GroupMark{GroupId(in.u64()), View(in.u32()), Op(in.u64())});
}

ByteVector encode_frame(const PrimaryRequest& request) {
  ByteVector out;
  ByteWriter writer(out);
  writer.put(request.group.value());
  writer.put(request.view.value());
  writer.put(request.attempt);
  writer.put(static_cast<std::uint8_t>(request.kind));
  put_flag(writer, request.number.has_value());
  if (request.number) {
    writer.put(request.number->client);
    writer.put(request.number->number.value());
  }
  put_flag(writer, request.source.has_value());
  if (request.source) {
    writer.put_sized(request.source->connector);
    writer.put(request.source->epoch.value());
    writer.put(request.source->sequence);
    writer.put(narrow<std::uint32_t>(request.source->state_bytes));
    put_flag(writer, request.source->fence_only);
  }
  return out;
}

Result<PrimaryRequest> decode_request(ByteVector frame) {
  PrimaryRequest out{.body = share(std::move(frame))};
  FieldReader in(out.body.bytes);
  out.group = GroupId(in.u64());
  out.view = View(in.u32());
  out.attempt = in.u64();
  out.kind = static_cast<RequestKind>(in.u8());
  if (in.flag()) out.number = partition::RequestId{in.get_u128().value_or(U128{}), RequestNumber(in.u64())};
  if (in.flag()) out.source = SourceClaim{in.text(), Epoch(in.u64()), in.u64(), in.u32(), in.flag()};
  out.body.bytes = out.body.bytes.subspan(in.position());
  return in.finish(std::move(out));
}

ByteVector encode_frame(const PrimaryReply& reply) {
  ByteVector out;
  ByteWriter writer(out);
  writer.put(reply.group.value());
  writer.put(reply.attempt);
  put_flag(writer, reply.result.has_value());
  if (reply.result) {
    writer.put(reply.result->entry.op.value());
    writer.put(reply.result->entry.base_offset.value());
    writer.put(reply.result->entry.next_offset.value());
    writer.put(reply.result->begun.value());
    return out;
  }
  const Error& error = reply.result.error();
  writer.put_sized(error.code());
  writer.put_sized(error.message());
  writer.put(narrow<std::uint32_t>(error.context().size()));
  for (const auto& [key, value] : error.context()) {
    writer.put_sized(key);
    writer.put_sized(value);
  }
  return out;
}

Result<PrimaryReply> decode_reply(Bytes frame) {
  FieldReader in(frame);
  PrimaryReply out{.group = GroupId(in.u64()), .attempt = in.u64()};
  if (in.flag()) {
    out.result = Committed{{Op(in.u64()), Offset(in.u64()), Offset(in.u64())}, Epoch(in.u64())};
    return in.finish(std::move(out));
  }
  const std::string code = in.text();
  Error error =
      error_named<Errc, partition::Errc, metadata::Errc, log::Errc, entry::Errc, storage::Errc, bus::Errc, sluice::Errc>(code, in.text());
  for (std::uint32_t left = in.u32(); left > 0 && !in.failed(); --left) {
    std::string key = in.text();
    error.with(std::move(key), in.text());
  }
  out.result = fail(std::move(error));
  return in.finish(std::move(out));
}

}  // namespace sluice::node
