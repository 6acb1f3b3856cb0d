"""Classes whose constructor took other arguments than it does today."""

from typing import Any


class StandIn(type):
    """The metaclass of a subclass that has nothing but an earlier `__init__`.

    Calling the subclass makes an instance of today's class, which so equals those that the product makes. Classes that
    a program derives from the subclass are ordinary ones.
    """

    def __call__(cls, *args: Any, **kwargs: Any) -> Any:
        today = cls.__mro__[1]
        if isinstance(today, StandIn):
            return super().__call__(*args, **kwargs)
        made: object = object.__new__(today)
        vars(cls)["__init__"](made, *args, **kwargs)
        return made

    def __instancecheck__(cls, instance: object) -> bool:
        today = cls.__mro__[1]
        return super().__instancecheck__(instance) if isinstance(today, StandIn) else isinstance(instance, today)
