// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <charconv>
#include <ranges>

#include "runtime/modules/registry/schemas/json_graph.hpp"
#include "runtime/modules/registry/schemas/proof.hpp"

namespace sluice::registry::schemas {
namespace {

class RegisteredJsonSchema final : public Schema {
 public:
  explicit RegisteredJsonSchema(const Source& source) {
    Arena arena;
    const Value root = format::from_json(source.text, arena);
    if (!root.is(Kind::kObject) && !root.is(Kind::kBool)) throw FormatError("a JSON Schema must be an object or a boolean");
    if (source.normalize) sort_json_keys(root);
    text_ = format::to_json(root);
    try {
      graph_ = std::make_unique<JsonGraph>(text_, source.dependencies);
    } catch (const FormatError& e) {
      if (source.origin == Origin::submitted) throw;
      defect_ = abridged(e.what());
    }
  }

  [[nodiscard]] std::string text() const override { return text_; }
  [[nodiscard]] std::string identity() const override { return text_; }
  [[nodiscard]] std::string serialized() const override { return text_; }

  [[nodiscard]] std::vector<std::string> cannot_read(const Schema& writer) const override {
    const auto& other = dynamic_cast<const RegisteredJsonSchema&>(writer);
    if (graph_ && other.graph_) return compare_json_schemas(graph_->root(), other.graph_->root());
    return {"INVALID_SCHEMA: a stored schema cannot be compared: " + (graph_ ? other.defect_ : defect_)};
  }

 private:
  std::string text_;
  std::unique_ptr<JsonGraph> graph_;  // null if the schema has a defect
  std::string defect_;
};

std::vector<std::string> split_at_slashes(std::string_view text) {
  std::vector<std::string> parts;
  for (const auto part : std::views::split(text, '/')) parts.emplace_back(part.begin(), part.end());
  return parts;
}

}  // namespace

std::string resolve_uri(std::string_view base, std::string_view reference) {
  if (reference.empty()) return std::string(base);
  if (reference.find(':') < reference.find('/')) return std::string(reference);
  const std::size_t authority = base.find("://");
  const std::size_t path_start = authority == std::string_view::npos ? 0 : std::min(base.find('/', authority + 3), base.size());
  std::string path(reference);
  if (!reference.starts_with('/')) {
    const std::string_view base_path = path_start > 0 && path_start == base.size() ? "/" : base.substr(path_start);
    path.insert(0, base_path.substr(0, base_path.rfind('/') + 1));
  }
  std::vector<std::string> kept;
  for (std::string& segment : split_at_slashes(path)) {
    if (segment == ".." && !kept.empty() && !kept.back().empty() && kept.back() != "..") {
      kept.pop_back();
    } else if (segment != ".") {
      kept.push_back(std::move(segment));
    }
  }
  std::string out(base.substr(0, path_start));
  for (std::size_t i = 0; i < kept.size(); ++i) out.append(i > 0 ? "/" : "").append(kept[i]);
  return out;
}

std::vector<std::string> split_json_pointer(std::string_view fragment) {
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < fragment.size(); ++i) {
    const std::string_view rest = fragment.substr(i);
    unsigned char byte = 0;
    if (rest.front() == '/' || keys.empty()) {
      keys.emplace_back();
    } else if (rest.starts_with("~0") || rest.starts_with("~1")) {
      keys.back() += fragment[++i] == '0' ? '~' : '/';
    } else if (rest.front() == '%' && rest.size() >= 3 && std::from_chars(&rest[1], rest.data() + 3, byte, 16).ptr == rest.data() + 3) {
      keys.back() += static_cast<char>(byte);
      i += 2;
    } else {
      keys.back() += rest.front();
    }
  }
  return keys;
}

std::shared_ptr<const Schema> parse_json_schema(const Source& source) {
  return std::make_shared<RegisteredJsonSchema>(source);
}

}  // namespace sluice::registry::schemas
