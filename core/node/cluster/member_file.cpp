// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/member_file.hpp"

#include <fmt/ranges.h>

#include <utility>

#include "core/base/checksum.hpp"
#include "core/node/disk/data_directory.hpp"
#include "core/node/errc.hpp"
#include "core/vsr/quorums.hpp"

namespace sluice::node {
namespace {

constexpr std::uint16_t kMemberVersion = 2;  // written only with a feature level
constexpr std::uint64_t kMemberBytesMax = 4096;

}  // namespace

ByteVector encode_member(const MemberState& state) {
  ByteVector out;
  ByteWriter writer(out);
  const bool has_level = state.required_level > metadata::FeatureLevel::kInitial;
  writer.put<std::uint16_t>(has_level ? kMemberVersion : 1);
  if (has_level) writer.put(std::to_underlying(state.required_level));
  writer.put_sized(state.seat.cluster);
  writer.put(narrow<std::uint8_t>(state.seat.members.size()));
  for (const std::string& name : state.seat.members) writer.put_sized(name);
  writer.put(state.seat.self);
  writer.put(state.cluster_id);
  writer.put(state.origin);
  writer.put(state.disk);
  writer.put(state.member_since.value());
  writer.put(state.life.generation().value());
  for (std::size_t i = 0; i < vsr::kStartsRemembered; ++i) writer.put(state.life.nonce(vsr::Generation(i)));
  writer.put<std::uint8_t>(state.life.refused() ? 1 : 0);
  writer.put<std::uint8_t>(state.start_used ? 1 : 0);
  for (const KnownStart& peer : state.peers) {
    writer.put(peer.disk);
    writer.put(peer.generation.value());
    writer.put(peer.nonce);
  }
  writer.put(xxh3_64(out));
  return out;
}

Result<MemberState> decode_member(Bytes bytes) {
  ByteReader reader(bytes);
  const auto u8 = [&] { return reader.get<std::uint8_t>().value_or(0); };
  const auto u64 = [&] { return reader.get<std::uint64_t>().value_or(0); };
  const auto text = [&] { return std::string(as_text(reader.get_sized().value_or(Bytes{}))); };
  const std::uint16_t version = reader.get<std::uint16_t>().value_or(0);
  if (version > kMemberVersion) {
    return fail(Errc::kNewerFormat,
                fmt::format("the cluster membership has version {}; this release reads up to {}", version, kMemberVersion));
  }
  MemberState state;
  if (version >= 2) state.required_level = metadata::FeatureLevel{reader.get<std::uint16_t>().value_or(0)};
  state.seat.cluster = text();
  state.seat.members.resize(u8());
  for (std::string& name : state.seat.members) name = text();
  state.seat.self = u8();
  state.cluster_id = reader.get_u128().value_or(U128{});
  state.origin = u64();
  state.disk = u64();
  state.member_since = Op(u64());
  const vsr::Generation generation(u64());
  std::array<std::uint64_t, vsr::kStartsRemembered> nonces{};
  for (std::uint64_t& nonce : nonces) nonce = u64();
  state.life = vsr::Life(generation, nonces);
  if (u8() != 0) state.life.refuse();
  state.start_used = u8() != 0;
  for (KnownStart& peer : state.peers) peer = {u64(), vsr::Generation(u64()), u64()};
  const std::uint64_t checksum = xxh3_64(bytes.first(reader.position()));
  const std::size_t count = state.seat.members.size();
  if (u64() != checksum || !reader.finished() || !vsr::Quorums::of(count) || state.seat.self >= count) {
    return fail(Errc::kDamagedDirectory, "the cluster membership is corrupt. Run `sluice cluster replace` on this node");
  }
  if (state.required_level > metadata::kNewestFeatureLevel) {
    return fail(Errc::kNewerFormat,
                fmt::format("node '{}' needs feature level {}, and this release supports levels up to {}. Run a newer release",
                            state.seat.members[state.seat.self], state.required_level, metadata::kNewestFeatureLevel));
  }
  return state;
}

Result<std::optional<MemberState>> read_member_file(storage::Storage& storage, const std::string& data_dir) {
  const std::string path = fmt::format("{}/{}", data_dir, kMemberFileName);
  const auto bytes = storage::read_file(storage, path, kMemberBytesMax);
  if (!bytes && storage::is_absent(bytes.error())) return std::nullopt;
  if (!bytes) return fail(bytes.error());
  auto state = decode_member(*bytes);
  if (!state) return fail(std::move(state).error().with("file", path));
  return *std::move(state);
}

Result<void> write_member_file(storage::Storage& storage, const std::string& data_dir, const MemberState& state) {
  const ByteVector bytes = encode_member(state);
  auto replaced = storage::replace_file(storage, data_dir, kMemberFileName, bytes);
  if (replaced || !replaced.error().is(sluice::Errc::kNoSpace)) return replaced;
  // A member must start on a full disk to receive a purge. Overwriting needs no space, and is atomic within one sector.
  constexpr std::size_t kSectorBytes = 512;
  const auto file = storage.open(fmt::format("{}/{}", data_dir, kMemberFileName), storage::OpenMode::kReadWrite);
  if (!file || bytes.size() > kSectorBytes || (*file)->size() != bytes.size()) return replaced;
  SLUICE_CHECK((*file)->write(0, bytes));
  return storage::final_outcome((*file)->sync());
}

std::string to_string(const MemberSeat& seat) {
  return fmt::format("node '{}' of cluster '{}' with members {}", seat.members.at(seat.self), seat.cluster, fmt::join(seat.members, ", "));
}

}  // namespace sluice::node
