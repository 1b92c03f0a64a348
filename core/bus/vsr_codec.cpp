// SPDX-License-Identifier: Apache-2.0
#include "core/bus/vsr_codec.hpp"

#include <limits>
#include <type_traits>
#include <utility>
#include <variant>

#include "core/base/overload.hpp"
#include "core/entry/entry.hpp"

namespace sluice::bus {
namespace {

using VsrBody = decltype(vsr::Message::body);
using SuffixBits = std::bitset<vsr::kSuffixMax>;

// A message's wire tag is its position in this list. Only append.
using WireTags = std::variant<vsr::Prepare, vsr::PrepareOk, vsr::Commit, vsr::StartViewChange, vsr::DoViewChange, vsr::StartView,
                              vsr::RequestStartView, vsr::CurrentView, vsr::RequestEntries, vsr::RepairEntry, vsr::OfferCheckpoint,
                              vsr::RequestChunks, vsr::Chunk, vsr::AlsoLost, vsr::StandsStill>;
static_assert(std::is_same_v<WireTags, VsrBody>, "append the new message to WireTags and visit_fields");
static_assert(vsr::kSuffixMax == 128, "the wire format depends on the suffix length");

constexpr Op kWireOpMax{std::uint64_t{1} << 62};  // leaves headroom, so that op arithmetic cannot wrap

// Marks a field that may also hold vsr::kEverything.
struct OpOrEverything {
  Op& op;
};

// Lists each message's fields in wire order, for both directions.
template <typename Io>
void visit_fields(Io& io, VsrBody& body) {
  const auto fields = [&io](auto&&... each) { (io.field(each), ...); };
  std::visit(Overload{
                 [&](vsr::Prepare& m) { fields(m.header, m.commit); },
                 [&](vsr::PrepareOk& m) { fields(m.entry.op, m.entry.id); },
                 [&](vsr::Commit& m) { fields(m.commit); },
                 [](vsr::StartViewChange&) {},
                 [&](vsr::DoViewChange& m) {
                   vsr::Dvc& d = m.dvc;
                   fields(d.replica, d.view, d.log_view, d.op, d.commit, OpOrEverything{d.doubtful_to}, d.present, d.nack, d.headers);
                 },
                 [&](vsr::StartView& m) { fields(m.commit, m.nonce, m.headers); },
                 [&](vsr::RequestStartView& m) { fields(m.nonce, m.lost); },
                 [&](vsr::CurrentView& m) { fields(m.nonce); },
                 [&](vsr::RequestEntries& m) { fields(m.first, m.last); },
                 [&](vsr::RepairEntry& m) { fields(m.header, m.commit); },
                 [&](vsr::OfferCheckpoint& m) { fields(m.checkpoint.last, m.checkpoint.chunks, m.checkpoint.digest); },
                 [&](vsr::RequestChunks& m) { fields(m.digest, m.first, m.end); },
                 [&](vsr::Chunk& m) { fields(m.digest, m.index); },
                 [&](vsr::AlsoLost& m) { fields(m.nonce); },
                 [&](vsr::StandsStill& m) { fields(m.why.cause, m.why.first, OpOrEverything{m.why.last}); },
             },
             body);
}

class FieldEncoder {
 public:
  explicit FieldEncoder(ByteVector& out) : out_(out) {}

  template <std::integral T>
  void field(T value) {
    out_.put(value);
  }
  template <typename Tag, typename T>
  void field(StrongInt<Tag, T> value) {
    out_.put(value.value());
  }
  void field(bool value) { out_.put(static_cast<std::uint8_t>(value)); }
  void field(U128 value) { out_.put(value); }
  void field(OpOrEverything value) { field(value.op); }
  void field(vsr::StandstillCause cause) { out_.put(std::to_underlying(cause)); }
  void field(const SuffixBits& bits) { out_.put(U128{((bits << 64) >> 64).to_ullong(), (bits >> 64).to_ullong()}); }
  void field(const vsr::Header& header) {
    field(header.op);
    field(header.view);
    out_.put_zeros(4);  // keeps a following entry 8-byte aligned
    field(header.id);
    field(header.parent);
  }
  void field(std::span<const vsr::Header> headers) {
    out_.put(narrow<std::uint8_t>(headers.size()));
    for (const vsr::Header& header : headers) field(header);
  }

 private:
  ByteWriter out_;
};

// Reads fields and remembers the first problem. Missing bytes read as zero.
class FieldDecoder {
 public:
  explicit FieldDecoder(Bytes bytes) : in_(bytes) {}

  template <std::integral T>
  T get() {
    return in_.get<T>().value_or(0);
  }
  template <std::integral T>
  void field(T& value) {
    value = get<T>();
  }
  template <typename Tag, typename T>
  void field(StrongInt<Tag, T>& value) {
    value = StrongInt<Tag, T>(get<T>());
  }
  void field(Op& op) {
    op = Op(get<std::uint64_t>());
    require(op <= kWireOpMax, "an op number is out of range");
  }
  void field(OpOrEverything value) {
    value.op = Op(get<std::uint64_t>());
    require(value.op <= kWireOpMax || value.op == vsr::kEverything, "an op number is out of range");
  }
  void field(View& view) {
    view = View(get<std::uint32_t>());
    require(view.value() < std::numeric_limits<View::Value>::max(), "a view number is out of range");
  }
  void field(bool& value) {
    const auto raw = get<std::uint8_t>();
    require(raw <= 1, "a flag is neither 0 nor 1");
    value = raw != 0;
  }
  void field(U128& value) { value = in_.get_u128().value_or(U128{}); }
  void field(vsr::StandstillCause& cause) {
    cause = vsr::StandstillCause{get<std::uint8_t>()};
    require(cause <= vsr::StandstillCause::kContradiction, "the failure cause is unknown");
  }
  void field(SuffixBits& bits) {
    U128 words;
    field(words);
    bits = (SuffixBits(words.high) << 64) | SuffixBits(words.low);
  }
  void field(vsr::Header& header) {
    field(header.op);
    field(header.view);
    require(get<std::uint32_t>() == 0, "reserved bytes are not zero");
    field(header.id);
    field(header.parent);
  }
  void field(std::span<const vsr::Header>& headers) {
    headers_ = std::make_shared<std::vector<vsr::Header>>(get<std::uint8_t>());
    require(headers_->size() <= vsr::kSuffixMax, "it has too many entry headers");
    for (vsr::Header& header : *headers_) field(header);
    headers = *headers_;
  }

  void require(bool holds, std::string_view otherwise) {
    if (!holds && problem_.empty()) problem_ = otherwise;
  }
  [[nodiscard]] std::string_view problem() const { return in_.failed() ? "it is truncated" : problem_; }
  [[nodiscard]] std::size_t position() const { return in_.position(); }
  [[nodiscard]] std::shared_ptr<const std::vector<vsr::Header>> headers() const { return headers_; }

 private:
  ByteReader in_;
  std::string_view problem_;
  std::shared_ptr<std::vector<vsr::Header>> headers_;
};

template <std::size_t... Tags>
bool select_body(VsrBody& body, std::size_t tag, std::index_sequence<Tags...> /*tags*/) {
  return ((tag == Tags && (body.emplace<Tags>(), true)) || ...);
}

const vsr::Header* payload_header(const vsr::Message& message) {
  if (const auto* prepare = std::get_if<vsr::Prepare>(&message.body)) return &prepare->header;
  if (const auto* repair = std::get_if<vsr::RepairEntry>(&message.body)) return &repair->header;
  return nullptr;
}

bool has_payload(const vsr::Message& message) {
  return payload_header(message) != nullptr || std::holds_alternative<vsr::Chunk>(message.body);
}

// Checks relations between fields. The replica checks the header chains of DoViewChange and StartView with vsr::malformed.
bool fields_agree(const vsr::Message& message) {
  return std::visit(Overload{
                        [&](const vsr::Prepare& m) { return m.header.view <= message.view; },
                        [&](const vsr::DoViewChange& m) { return m.dvc.replica == message.from && m.dvc.view == message.view; },
                        [](const vsr::RequestEntries& m) { return m.first > Op(0) && m.first <= m.last; },
                        [](const vsr::OfferCheckpoint& m) { return m.checkpoint.chunks <= vsr::kCheckpointChunksMax; },
                        [](const vsr::RequestChunks& m) { return m.first < m.end && m.end <= vsr::kCheckpointChunksMax; },
                        [](const vsr::Chunk& m) { return m.index < vsr::kCheckpointChunksMax; },
                        [](const auto&) { return true; },
                    },
                    message.body);
}

std::unexpected<Error> bad_message(std::string_view problem) {
  return fail(Errc::kBadMessage, fmt::format("invalid replication message: {}", problem));
}

Result<void> verify_payload(const VsrEnvelope& envelope) {
  const vsr::Header* announced = payload_header(envelope.message);
  if (announced == nullptr) return {};
  SLUICE_TRY(const auto view, entry::EntryView::verify(envelope.payload.bytes));
  const entry::EntryHeader& actual = view.header();
  if (actual.group != envelope.group || actual.incarnation != envelope.incarnation)
    return bad_message("its entry belongs to another group");
  if (vsr::header_of(actual) != *announced) return bad_message("its entry does not match its header");
  return {};
}

}  // namespace

ByteVector encode_vsr(GroupId group, Incarnation incarnation, const vsr::Message& message) {
  constexpr std::size_t kPrepareHeadBytes = 80;
  ByteVector bytes;
  bytes.reserve(kPrepareHeadBytes);
  FieldEncoder out(bytes);
  out.field(kVsrCodecVersion);
  out.field(narrow<std::uint8_t>(message.body.index()));
  out.field(message.from);
  out.field(std::uint8_t{0});
  out.field(message.view);
  out.field(group);
  out.field(incarnation);
  VsrBody body = message.body;
  visit_fields(out, body);
  return bytes;
}

Result<VsrEnvelope> decode_vsr(PeerIndex sender, ByteVector frame) {
  FieldDecoder in(frame);
  if (const auto version = in.get<std::uint8_t>(); !frame.empty() && version != kVsrCodecVersion) {
    return fail(Errc::kUnsupportedVersion,
                fmt::format("replication message has version {}; this release supports version {}", version, kVsrCodecVersion));
  }
  VsrEnvelope envelope;
  vsr::Message& message = envelope.message;
  if (const auto tag = in.get<std::uint8_t>(); !select_body(message.body, tag, std::make_index_sequence<std::variant_size_v<VsrBody>>())) {
    return bad_message(fmt::format("its type {} is unknown", tag));
  }
  in.field(message.from);
  in.require(message.from.value() == sender && sender < vsr::kReplicasMax, "it names a replica other than its sender");
  in.require(in.get<std::uint8_t>() == 0, "reserved bytes are not zero");
  in.field(message.view);
  in.field(envelope.group);
  in.field(envelope.incarnation);
  visit_fields(in, message.body);
  in.require(fields_agree(message), "its fields are inconsistent or out of range");
  in.require(has_payload(message) || in.position() == frame.size(), "it has trailing bytes");
  if (!in.problem().empty()) return bad_message(in.problem());
  envelope.headers = in.headers();
  if (has_payload(message)) {
    const auto owner = std::make_shared<const ByteVector>(std::move(frame));
    envelope.payload = {.bytes = Bytes(*owner).subspan(in.position()), .owner = owner};
    SLUICE_CHECK(verify_payload(envelope));
  }
  return envelope;
}

Lane lane_of(const vsr::Message& message) {
  return has_payload(message) ? Lane::kBulk : Lane::kControl;
}

}  // namespace sluice::bus
