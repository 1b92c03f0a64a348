// SPDX-License-Identifier: Apache-2.0
// A source for messages that end with a NUL byte. The sender gets "+" for each one that is stored.
#include <sluice/listener/codes.hpp>
#include <sluice/listener/source.hpp>
#include <sluice/plugin.hpp>

namespace {

using namespace sluice::listeners;

class NulSession final : public Session {
 public:
  void feed(std::string_view bytes, Frames& out) override {
    for (const char byte : bytes) {
      if (byte == '\0') {
        out.push_back({.bytes = std::exchange(message_, {}), .acknowledgement = "+"});
      } else if (message_.size() < 65'536) {
        message_ += byte;
      } else {
        throw ProtocolError("a message is longer than 64 KiB");
      }
    }
  }

 private:
  std::string message_;
};

class NulSource final : public Listener {
 public:
  struct Config : Settings {
    static void bind(sluice::Binding<Config>& b) {
      bind_address(b);
      b.required<std::uint16_t>("port", &Config::port, {1, 65'535}, "Port to listen on.");
      bind_limits(b, /*has_udp=*/false);
      bind_connections(b);
    }
    void validate() const { validate_listener(); }
  };
  static constexpr sluice::Descriptor kDescriptor{
      .id = "nul_source", .summary = "Receives messages that end with a NUL byte.", .node_local = true, .can_wait = true};

  NulSource(const Config& config, sluice::Context& context)
      : Listener(config, {.new_session = [] { return std::make_unique<NulSession>(); }, .received_help = "Messages read."}, context) {}

 private:
  sluice::AppendResult emit(const Frame& frame, std::string_view& rest, EventWriter& writer) override {
    return writer.append({.key = frame.sender, .payload = std::exchange(rest, {})});
  }
};

}  // namespace

SLUICE_PLUGIN("nul_source", "0.1.0", NulSource);
SLUICE_CODES(kListenerCodes);
