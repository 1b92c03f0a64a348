// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/column_types.hpp"

#include <google/protobuf/descriptor.h>

#include "codec/binary/type_nesting.hpp"
#include "runtime/modules/formats/protobuf_values.hpp"

namespace sluice::format {
namespace {

class ProtoColumns {
 public:
  explicit ProtoColumns(bool connect_types) : connect_types_(connect_types) {}

  std::string message(const pb::Descriptor& type) {
    const ProtoForm form = proto_form(type) >= ProtoForm::kDecimal && !connect_types_ ? ProtoForm::kObject : proto_form(type);
    if (form == ProtoForm::kTimestamp) return "timestamptz(ns)";
    if (form == ProtoForm::kDate) return "date";
    if (form == ProtoForm::kSingleField && !type.field(0)->is_repeated()) return item(*type.field(0));
    if (form == ProtoForm::kAny || form == ProtoForm::kValue || form == ProtoForm::kSingleField) return "json";
    if (form != ProtoForm::kObject) return "string";
    return nesting_.inside(&type, [&] {
      std::string members;
      for (int i = 0; i < type.field_count(); ++i) nesting_.append_member(type.field(i)->name(), field(*type.field(i)), members);
      return "struct<" + members + '>';
    });
  }

 private:
  using Field = pb::FieldDescriptor;

  std::string field(const Field& field) {
    if (!field.is_repeated()) return item(field);
    return nesting_.inside(
        &field, [&] { return field.is_map() ? "map<" + item(*field.message_type()->map_value()) + '>' : "list<" + item(field) + '>'; });
  }

  std::string item(const Field& field) {
    switch (field.cpp_type()) {
      case Field::CPPTYPE_INT32:
        return "int32";
      case Field::CPPTYPE_INT64:
      case Field::CPPTYPE_UINT32:
        return "int64";
      case Field::CPPTYPE_UINT64:
        return "decimal(20,0)";
      case Field::CPPTYPE_DOUBLE:
        return "double";
      case Field::CPPTYPE_FLOAT:
        return "float";
      case Field::CPPTYPE_BOOL:
        return "boolean";
      case Field::CPPTYPE_MESSAGE:
        return message(*field.message_type());
      default:
        return field.type() == Field::TYPE_BYTES ? "binary" : "string";
    }
  }

  bool connect_types_;
  TypeNesting nesting_;
};

}  // namespace

std::string protobuf_column_types(const pb::Descriptor& type, bool connect_types) {
  return only_struct(ProtoColumns(connect_types).message(type));
}

}  // namespace sluice::format
