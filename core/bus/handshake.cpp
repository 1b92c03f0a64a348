// SPDX-License-Identifier: Apache-2.0
#include "core/bus/handshake.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/checksum.hpp"

namespace sluice::bus {
namespace {

constexpr std::string_view kPreambleMagic = "SLUICBUS";
constexpr std::size_t kPreambleReservedBytes = 5;
constexpr std::size_t kRefusalTextBytesMax = 2048;

// Leaves out addresses, which may differ between nodes behind NAT or while a member moves.
std::uint64_t digest_members(const Options& options) {
  ByteVector names;
  for (const Member& member : options.members) ByteWriter(names).put_sized(member.name);
  return xxh3_64(names);
}

std::string printable(std::string_view text) {
  std::string out(text);
  std::ranges::replace_if(out, [](unsigned char c) { return c < ' ' || c == 0x7F; }, '?');
  return out;
}

}  // namespace

ByteVector encode_preamble(const Preamble& preamble) {
  ByteVector bytes;
  bytes.reserve(kPreambleBytes);
  ByteWriter out(bytes);
  out.put_bytes(as_bytes(kPreambleMagic));
  out.put(preamble.newest_version);
  out.put(preamble.oldest_version);
  out.put(static_cast<std::uint8_t>(preamble.tls));
  out.put_zeros(kPreambleReservedBytes);
  for (const std::uint64_t id : preamble.key_ids) out.put(id);
  return bytes;
}

Result<std::optional<Preamble>> decode_preamble(Bytes bytes) {
  if (!kPreambleMagic.starts_with(as_text(bytes).substr(0, kPreambleMagic.size()))) {
    return fail(Errc::kHandshakeFailed, "the peer does not speak the Sluice cluster protocol; only cluster nodes may use a cluster port");
  }
  if (bytes.size() < kPreambleBytes) return std::nullopt;
  const Preamble preamble{.newest_version = load_le<std::uint8_t>(&bytes[8]),
                          .oldest_version = load_le<std::uint8_t>(&bytes[9]),
                          .tls = bytes[10] != std::byte{0},
                          .key_ids = {load_le<std::uint64_t>(&bytes[16]), load_le<std::uint64_t>(&bytes[24])}};
  if (!std::ranges::equal(encode_preamble(preamble), bytes)) {
    return fail(Errc::kHandshakeFailed, "the peer sent a handshake whose reserved bytes are not zero");
  }
  return preamble;
}

ByteVector encode_hello(const Options& options, Bytes data) {
  ByteVector bytes;
  ByteWriter out(bytes);
  out.put_sized(options.cluster);
  out.put(options.config_epoch);
  out.put(digest_members(options));
  out.put(options.self);
  out.put_sized(data);
  return bytes;
}

Result<Hello> decode_hello(Bytes bytes) {
  ByteReader in(bytes);
  const Hello hello{.cluster = as_text(in.get_sized().value_or(Bytes())),
                    .config_epoch = in.get<std::uint64_t>().value_or(0),
                    .members_digest = in.get<std::uint64_t>().value_or(0),
                    .sender = in.get<PeerIndex>().value_or(0),
                    .data = in.get_sized().value_or(Bytes())};
  if (!in.finished() || hello.data.size() > kHelloBytesMax) return fail(Errc::kHandshakeFailed, "the peer sent a malformed hello");
  return hello;
}

Result<void> check_identity(const Options& options, const Hello& hello, std::optional<PeerIndex> dialed) {
  if (hello.cluster != options.cluster) {
    return fail(Errc::kWrongCluster, fmt::format(R"(the peer belongs to cluster "{}", not "{}"; check the member addresses)",
                                                 printable(hello.cluster), options.cluster));
  }
  if (hello.members_digest != digest_members(options) || hello.sender >= options.members.size()) {
    return fail(Errc::kConfigMismatch, "the member lists differ; list the same names in the same order on every node");
  }
  const std::string& name = options.members[hello.sender].name;
  if (dialed && hello.sender != *dialed) {
    const Member& expected = options.members[*dialed];
    return fail(Errc::kConfigMismatch,
                fmt::format("the node at {} is {}, not {}; check the member addresses", expected.address, name, expected.name));
  }
  if (!dialed && hello.sender >= options.self) {
    return fail(Errc::kConfigMismatch,
                fmt::format("node {} reached {} instead of another member; check the node names and member addresses", name,
                            options.members[options.self].name));
  }
  return {};
}

ByteVector encode_decision(const Result<void>& decision) {
  ByteVector bytes;
  if (decision) return bytes;
  ByteWriter out(bytes);
  out.put_sized(decision.error().code());
  out.put_sized(std::string_view(decision.error().message()).substr(0, kRefusalTextBytesMax));
  return bytes;
}

Result<std::optional<Refusal>> decode_decision(Bytes bytes) {
  if (bytes.empty()) return std::nullopt;
  ByteReader in(bytes);
  const auto code = in.get_sized();
  const auto message = in.get_sized();
  if (!code || !message || !in.finished()) return fail(Errc::kHandshakeFailed, "the peer sent a malformed refusal");
  return Refusal{.code = printable(as_text(*code)), .message = printable(as_text(*message))};
}

}  // namespace sluice::bus
