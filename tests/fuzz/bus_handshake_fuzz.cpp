// SPDX-License-Identifier: Apache-2.0
// A session is never established without the secret, or with the wrong member.
// Byte 0 selects the secret, the role, and how much of a valid handshake precedes the input.
#include <algorithm>

#include "core/bus/session.hpp"

namespace sluice::bus {
namespace {

LocalNode middle_node(const char* secret) {
  const Options options{.cluster = "c", .self = 1, .members = {{.name = "a"}, {.name = "b"}, {.name = "c"}}, .secret = secret};
  return {.options = options, .credentials = Credentials::derive(options).value()};
}

ByteVector valid_prefix(const LocalNode& local, PeerIndex sender, unsigned messages) {
  if (messages == 0) return {};
  const auto& keys = local.credentials.keys;
  ByteVector bytes = encode_preamble({.tls = !keys.empty(), .key_ids = {keys.empty() ? 0 : keys[0].id, 0}});
  if (messages == 1) return bytes;
  Options theirs = local.options;
  theirs.self = sender;
  const ByteVector hello = encode_hello(theirs, theirs.hello);
  ByteWriter(bytes).put_bytes(encode_frame_header(FrameKind::kHello, 0, hello.size()));
  if (messages > 2) ByteWriter(bytes).put_bytes(hello);
  return bytes;
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const LocalNode kPlain = middle_node("");
  static const LocalNode kSecured = middle_node("the secret of the fuzzer");
  if (size == 0) return 0;
  const bool secured = (data[0] & 1U) != 0;
  const bool dials = (data[0] & 2U) != 0;
  const PeerIndex sender = dials ? 2 : 0;
  const LocalNode& local = secured ? kSecured : kPlain;
  ByteVector stream = valid_prefix(local, sender, data[0] / 4U % 4U);
  ByteWriter(stream).put_bytes(std::as_bytes(std::span(data, size)).subspan(1));
  Bytes rest = stream;
  Session session(local, dials ? std::optional(sender) : std::nullopt, [&rest](MutableBytes into) -> Result<std::size_t> {
    const std::size_t count = std::min(into.size(), rest.size());
    std::ranges::copy(rest.first(count), into.begin());
    rest = rest.subspan(count);
    return count;
  });
  const auto result = session.handshake();
  if (!result) SLUICE_ASSERT(!result.error().message().contains('\n'));
  if (secured) SLUICE_ASSERT(!session.peer());
  if (session.established()) SLUICE_ASSERT(result && session.peer() == sender);
  return 0;
}

}  // namespace sluice::bus
